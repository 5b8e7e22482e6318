import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import { Caller } from "./caller.ts";
import type { Receipt } from "./edit-machine.ts";
import { WITHDRAWN } from "./runner.ts";

/** A caller whose leader only records the requests. */
function callerOf(hasLeader: boolean) {
  const world = {
    hasLeader,
    receipt: undefined as Receipt | undefined,
    sent: [] as { id: string; commands: string[] }[],
  };
  const caller = new Caller(
    {
      receipt: () => world.receipt,
      send: ({ id, commands }) => world.hasLeader && world.sent.push({ id, commands: [...commands] }) > 0,
    },
    10_000,
  );
  return { world, caller };
}

test("a command that was given up before it was sent has the outcome never, and is not sent later", async () => {
  const { world, caller } = callerOf(false);
  await assert.rejects(caller.execute(1, { timeoutMs: 1 }), { code: "unavailable", outcome: "never" });
  world.hasLeader = true;
  const next = caller.execute(2);
  await turn();
  assert.deepEqual(
    world.sent.map(({ commands }) => commands),
    [["2"]],
  );
  caller.close();
  await assert.rejects(next, { code: "closed", outcome: "unknown" });
});

test("a cancelled command is left out of retries, and the others in its request keep their answers", async () => {
  const { world, caller } = callerOf(true);
  const controller = new AbortController();
  const [first, second] = [caller.execute(1, { signal: controller.signal }), caller.execute(2)];
  await turn();
  const queued = caller.execute(3, { signal: controller.signal });
  controller.abort();
  await assert.rejects(first, { code: "cancelled", outcome: "unknown" });
  await assert.rejects(queued, { code: "cancelled", outcome: "never" });
  caller.resend();
  world.receipt = { id: "proposal", request: world.sent[0]!.id, answers: [{ result: "one" }, { result: "two" }] };
  caller.wake();
  assert.equal(await second, "two");
  await turn();
  assert.deepEqual(
    world.sent.map(({ commands }) => commands),
    [
      ["1", "2"],
      [WITHDRAWN, "2"],
    ],
  );
  caller.close();
});

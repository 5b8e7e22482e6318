import assert from "node:assert/strict";
import { test } from "node:test";

import { Chubby } from "@quorate/chubby/client";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { addressIn, ask, Running } from "../harness.fixture.ts";

test("a leader that loses the lock while it writes its name becomes a candidate again", async (t) => {
  const flags = ["--data-dir", temporaryDirectory(t), "--port-base", "0"];
  const node = new Running(t, ["serve", "--name", "n1", "--services", "chubby", ...flags]);
  const endpoint = addressIn(await node.line((line) => line.startsWith("n1 serves")), "http");
  const at = ["--endpoints", `chubby://${endpoint}`];
  const elect = (name: string) =>
    ask("elect", name, "--delay", "0", "--value", "me", ...at, "--", process.execPath, "-e", "");
  /**
   * Faults that take the client's lock away, keyed by the name of a Chubby call. Each fault runs once, just before the
   * client next makes that call.
   */
  const faults = new Map<string, (cell: Chubby, body: object) => Promise<unknown>>();
  const call = Reflect.get(Chubby.prototype, "call");
  const faultyCall: typeof call = async function (this: Chubby, name, body, repetition) {
    const fault = faults.get(name);
    faults.delete(name);
    await fault?.(this, body);
    return call.call(this, name, body, repetition);
  };
  t.mock.method(Chubby.prototype, "call", faultyCall);

  const losses = {
    broken: (_cell: Chubby, _body: object, name: string) => ask("lock", "break", name, ...at),
    expired: (cell: Chubby, body: object) => cell.call("end", { session: Reflect.get(body, "session") }),
  };
  for (const [loss, lose] of Object.entries(losses)) {
    for (const step of ["setSequencer", "set"]) {
      await t.test(`${loss} before ${step}`, async () => {
        const name = `/${loss}-${step}`;
        faults.set(step, (cell, body) => lose(cell, body, name));
        const { status, stderr } = await elect(name);
        assert.equal(faults.size, 0);
        assert.equal(status, 0, stderr);
        assert.equal((await ask("file", "get", name, ...at)).stdout, "me");
      });
    }
  }

  await t.test("a write that is refused while the lock is held ends the command", async () => {
    await ask("file", "set", "/directory/file", "1", ...at);
    const { status, stderr } = await elect("/directory");
    assert.deepEqual([status, stderr], [1, "quorate: /directory is a directory\n"]);
  });
});

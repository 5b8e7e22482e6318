import assert from "node:assert/strict";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

const NAMES = ["n1", "n2", "n3"];

async function ask(instance: ChildProcess, message: number | "runs"): Promise<number> {
  instance.send(message);
  return (await once(instance, "message"))[0];
}

test("a command that blocks the leader for several election timeouts runs once", async (t) => {
  const directory = temporaryDirectory(t);
  const members = JSON.stringify(Object.fromEntries(NAMES.map((name) => [name, `${ownAddress()}:7501`])));
  const instances = NAMES.map((name) => {
    const child = fork(new URL("scans.fixture.js", import.meta.url), [name, path.join(directory, name), members], {
      execArgv: [],
    });
    const exit = once(child, "exit");
    atEnd(t, async () => void (child.kill("SIGKILL"), await exit));
    return child;
  });
  await Promise.all(instances.map((instance) => once(instance, "message")));
  for (const instance of instances) assert.equal(await ask(instance, 0), 1000);
  // A follower resends its request meanwhile, and a new leader would run it again.
  for (const instance of instances) assert.equal(await ask(instance, 2.5), 1000);
  const runs = await Promise.all(instances.map((instance) => ask(instance, "runs")));
  assert.deepEqual(
    runs.toSorted((a, b) => a - b),
    [0, 0, 3],
  );
});

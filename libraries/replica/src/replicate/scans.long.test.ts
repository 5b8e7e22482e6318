import assert from "node:assert/strict";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

const NAMES = ["n1", "n2", "n3"];
/** Long enough that a busy machine causes no election. A follower campaigns after at most twice this time. */
const ELECTION_MS = 2000;

async function ask(instance: ChildProcess, message: number | "runs"): Promise<number> {
  instance.send(message);
  return (await once(instance, "message"))[0];
}

test("a command that blocks the leader beyond the election timeout runs once", async (t) => {
  const directory = temporaryDirectory(t);
  const members = JSON.stringify(Object.fromEntries(NAMES.map((name) => [name, `${ownAddress()}:7501`])));
  const instances = NAMES.map((name) => {
    const child = fork(
      new URL("scans.fixture.js", import.meta.url),
      [name, path.join(directory, name), members, String(ELECTION_MS)],
      { execArgv: [] },
    );
    const exit = once(child, "exit");
    atEnd(t, async () => void (child.kill("SIGKILL"), await exit));
    return child;
  });
  await Promise.all(instances.map((instance) => once(instance, "message")));
  for (const instance of instances) assert.equal(await ask(instance, 0), 1000);
  // One command is slow. A new leader would run it again, along with the quick commands that wait behind it.
  const lengths = await Promise.all(
    instances.map((instance, n) => ask(instance, n === 0 ? 2.75 * ELECTION_MS : 0.001)),
  );
  assert.deepEqual(lengths, [1000, 1000, 1000]);
  const runs = await Promise.all(instances.map((instance) => ask(instance, "runs")));
  assert.equal(
    runs.reduce((sum, count) => sum + count),
    NAMES.length,
  );
});

import assert from "node:assert/strict";
import { pbkdf2, pbkdf2Sync } from "node:crypto";
import { test } from "node:test";
import { promisify } from "node:util";

import { Stopwatch } from "./stopwatch.ts";

/** Returns the share of the process's processor time during `work` that a stopwatch counts. */
async function countedShare(work: () => unknown): Promise<number> {
  const [before, stopwatch] = [process.cpuUsage(), new Stopwatch()];
  await work();
  const { user, system } = process.cpuUsage(before);
  return (1000 * stopwatch.read()) / (user + system);
}

test("a stopwatch counts its own thread's work, and not that of other threads", async () => {
  const work = ["password", "salt", 500_000, 64, "sha512"] as const;
  assert.equal(Math.round(await countedShare(() => pbkdf2Sync(...work))), 1);
  assert.equal(Math.round(await countedShare(() => promisify(pbkdf2)(...work))), 0);
});

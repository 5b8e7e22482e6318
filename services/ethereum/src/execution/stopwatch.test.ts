import assert from "node:assert/strict";
import { pbkdf2, pbkdf2Sync } from "node:crypto";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";

import { processClock, Stopwatch } from "./stopwatch.ts";

/** Returns the share of the process's processor time during `work` that a stopwatch counts. */
async function countedShare(work: () => unknown): Promise<number> {
  const [before, stopwatch] = [process.cpuUsage(), new Stopwatch()];
  await work();
  const { user, system } = process.cpuUsage(before);
  return (1000 * stopwatch.read()) / (user + system);
}

const skip = !existsSync("/proc/thread-self/schedstat");

test("on Linux, a stopwatch counts its own thread's work, and not that of other threads", { skip }, async () => {
  const work = ["password", "salt", 500_000, 64, "sha512"] as const;
  assert.equal(Math.round(await countedShare(() => pbkdf2Sync(...work))), 1);
  assert.equal(Math.round(await countedShare(() => promisify(pbkdf2)(...work))), 0);
});

test("the clock for other systems counts no pause, and never runs faster than the wall clock", (t) => {
  let [wallMs, cpuMs] = [60_000, 10];
  t.mock.method(performance, "now", () => wallMs);
  t.mock.method(process, "cpuUsage", () => ({ user: 600 * cpuMs, system: 400 * cpuMs }));
  const clock = processClock();
  assert.equal(clock(), 10);
  [wallMs, cpuMs] = [wallMs + 100, cpuMs + 400];
  assert.equal(clock(), 110);
});

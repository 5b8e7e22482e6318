import assert from "node:assert/strict";
import { test } from "node:test";

import type { Database, DatabaseBranch } from "../participants/database-branch.ts";
import { Contender, Contention } from "./contender.ts";
import type { DeadlockDetector } from "./deadlocks.ts";
import { Waits } from "./waits.ts";

function timers(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind === "Timeout").length;
}

test("a statement that never ends leaves no timer behind once its attempt is over", () => {
  let isWatched = false;
  const deadlocks = {
    watch: () => ((isWatched = true), () => void (isWatched = false)),
  } as unknown as DeadlockDetector;
  const waits = new Waits(new Contender(new Contention()), true, () => assert.fail(), deadlocks);
  const before = timers();
  waits.start({} as Database, {} as DatabaseBranch, 1);
  assert.deepEqual([timers(), isWatched], [before + 1, true]);

  waits.stop();
  assert.deepEqual([timers(), isWatched], [before, false]);
});

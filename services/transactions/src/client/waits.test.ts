import assert from "node:assert/strict";
import { test } from "node:test";

import type { Database, DatabaseBranch } from "../participants/database-branch.ts";
import { Contender, Contention } from "./contender.ts";
import { Waits } from "./waits.ts";

function timers(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind === "Timeout").length;
}

test("a statement that never ends leaves no timer behind once its attempt is over", () => {
  const waits = new Waits(new Contender(new Contention()), true, assert.fail);
  const before = timers();
  waits.start({} as Database, {} as DatabaseBranch);
  assert.equal(timers(), before + 1);

  waits.stop();
  assert.equal(timers(), before);
});

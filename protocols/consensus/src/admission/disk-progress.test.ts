import assert from "node:assert/strict";
import { test } from "node:test";

import { type DiskProgress, hasLostData, type RunHistory, restarted } from "./disk-progress.ts";

const seen: DiskProgress = { directory: "d", runCount: 3, run: "c", startedMs: 0, position: 70 };

/**
 * Starts a disk again several times. Its first new start finds the log at `position`, and each run writes 100 records.
 */
function after(disk: DiskProgress, position: number, times: number): RunHistory {
  let lineage: RunHistory = { disk, earlier: [] };
  for (let i = 0; i < times; i++) lineage = restarted(lineage, `run ${i}`, position + 100 * i, 0);
  return lineage;
}

test("a disk that goes on from what was seen has lost nothing, however often it has restarted", () => {
  for (const times of [0, 1, 2, 32, 33, 100]) {
    assert.equal(hasLostData(after({ ...seen, position: 50 }, 70, times), seen), false, `${times} restarts`);
  }
});

test("another disk under the same id has lost everything", () => {
  assert.ok(hasLostData(after({ ...seen, directory: "e" }, 70, 1), seen));
});

test("restarts do not hide that a disk was copied while it was in use, or before its last start", () => {
  for (const times of [1, 2, 3, 32]) {
    assert.ok(hasLostData(after(seen, 69, times), seen), `in use, ${times} restarts`);
    assert.ok(hasLostData(after({ ...seen, runCount: 2, run: "b" }, 70, times), seen), `before, ${times} restarts`);
  }
  assert.ok(hasLostData(after({ ...seen, runCount: 1, run: "a" }, 70, 1), seen));
});

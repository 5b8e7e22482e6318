import assert from "node:assert/strict";
import { test } from "node:test";

import { type DiskState, earlierRuns, hasLostData, isSetBack, type Lineage } from "./disk-state.ts";

const seen: DiskState = { directory: "d", starts: 3, start: "c", position: 70 };

test("a disk that goes on from what was seen is no older copy", () => {
  assert.equal(isSetBack({ ...seen, position: 50 }, seen), false, "another connection of this start");
  assert.equal(isSetBack({ ...seen, starts: 4, start: "d" }, seen), false);
  assert.equal(isSetBack({ ...seen, starts: 9, start: "i", position: 99 }, seen), false);
});

test("a disk that was once found to be rolled back stays so, however far it gets", () => {
  const later = { ...seen, starts: 9, start: "i", position: 99 };
  assert.equal(isSetBack(later, { ...seen, isRolledBack: true }), true);
});

test("a disk that was wiped, copied before its last start, or copied while it was in use is recognised", () => {
  assert.equal(isSetBack({ directory: "e", starts: 1, start: "c", position: 0 }, seen), true);
  assert.equal(isSetBack({ ...seen, starts: 2, start: "x" }, seen), true);
  assert.equal(isSetBack({ ...seen, start: "x", position: 90 }, seen), true);
  assert.equal(isSetBack({ ...seen, starts: 4, start: "x", position: 69 }, seen), true);
});

test("restarts do not hide a rollback, and do not make an intact disk look like one", () => {
  const restarted = (first: DiskState, position: number, times: number): Lineage => {
    let lineage: Lineage = { disk: first, earlier: [] };
    for (let i = 0; i < times; i++) {
      // Skip a start number in every second iteration, as if the node had crashed before it stored that start.
      const starts = lineage.disk.starts + 1 + (i % 2);
      const disk = { ...first, starts, start: `later ${i}`, position: position + 10 * i };
      lineage = { disk, earlier: earlierRuns(lineage, starts, disk.position) };
    }
    return lineage;
  };
  for (let times = 1; times < 20; times++) {
    assert.equal(hasLostData(restarted(seen, 70, times), seen), false);
    assert.equal(hasLostData(restarted(seen, 69, times), seen), true, "copied while in use");
    const before = { ...seen, starts: 2, start: "b" };
    assert.equal(hasLostData(restarted(before, 70, times), seen), true, "copied before the start");
  }
});

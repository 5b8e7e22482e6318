import assert from "node:assert/strict";
import { test } from "node:test";

import { Disk } from "./disk.ts";

/**
 * A test record, which covers a range of log indices. The range 0 to 0 marks a record that the simulator cannot
 * corrupt.
 */
type TestRecord = readonly [from: number, to: number, lost?: true];

function disk(...records: readonly TestRecord[]): Disk<TestRecord> {
  const made = new Disk<TestRecord>(([from, to, lost]) =>
    to === 0 || lost ? undefined : { record: [from, to, true], from, to },
  );
  for (const record of records) made.append(record);
  return made;
}

test("a lost region affects the records that are completely in it, and no others", () => {
  const made = disk([0, 0], [1, 8], [6, 10], [8, 9], [9, 16]);
  made.durable = made.persisted;
  assert.deepEqual(made.regions, [0, 1]);
  made.corrupt(1);
  const left = [
    [0, 0],
    [1, 8],
    [6, 10],
    [8, 9, true],
    [9, 16, true],
  ];
  assert.deepEqual([...made.recovery()], left);
  assert.deepEqual(made.regions, [0]);
});

test("records in flight to the disk are not affected by lost regions", () => {
  const made = disk([1, 2], [2, 3]);
  made.durable = 1;
  made.corrupt(0);
  assert.deepEqual(made.records, [
    [1, 2, true],
    [2, 3],
  ]);
});

test("checkpoints can lose records, too", () => {
  const made = disk([1, 2], [2, 3], [3, 4]);
  made.durable = made.persisted;
  made.replace([[1, 4]], 2);
  made.corrupt(0);
  assert.deepEqual(
    [...made.recovery()],
    [
      [1, 4, true],
      [3, 4, true],
    ],
  );
});

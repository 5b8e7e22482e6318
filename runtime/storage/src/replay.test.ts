import assert from "node:assert/strict";
import { test } from "node:test";

import { SimulatedDisk } from "./simulated-disk.ts";
import { Model, open, payload, seededRandom, settle, turns } from "./wal-harness.fixture.ts";

test("a group reads its records again while another one appends and deletes files", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = seededRandom(seed);
    const model = new Model();
    const { wal, failures } = await open(new SimulatedDisk(), model);
    const write = async (group: number): Promise<void> => {
      model.append(wal, group, Math.floor(random() * 300));
      if (random() < 0.1) wal.checkpoint(group, [...model.checkpoint(group, false)]);
      if (random() < 0.5) wal.flush();
      await turns(Math.floor(random() * 4));
    };
    for (let count = 0; count < 40; count++) await write(1 + (count % 2));
    const records: Uint8Array[] = [];
    const replay = wal.replay(new Set([1]), (_group, record) => records.push(record.slice()));
    for (let count = 0; count < 40; count++) await write(2);
    await replay;
    const expected = model.of(1).map(({ id, bytes }) => payload(id, bytes));
    assert.deepEqual(records, expected, `seed ${seed}`);
    assert.deepEqual(failures, []);
    await wal.close();
  }
});

test("a checkpoint that is abandoned replaces nothing, also if its records throw", async () => {
  const disk = new SimulatedDisk();
  const { wal, failures } = await open(disk);
  wal.append(1, payload(1, 10));
  const { promise: read, resolve: onRead } = Promise.withResolvers<void>();
  function* records(): Generator<Uint8Array> {
    yield payload(2, 10);
    onRead();
    wal.abandonCheckpoints(1);
    throw new Error("a bug");
  }
  wal.checkpoint(1, records());
  await read;
  await settle(wal);
  await turns(100);
  await wal.close();
  assert.deepEqual(failures, []);
  assert.deepEqual((await open(disk)).recovered.get(1), [payload(1, 10)]);
});

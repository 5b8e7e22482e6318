import assert from "node:assert/strict";
import { test } from "node:test";

import { InvariantViolation } from "@quorate/kernel";

import { MAX_RECORD_BYTES } from "./frame.ts";
import { SimulatedDisk } from "./simulated-disk.ts";
import {
  seededRandom,
  DIRECTORY,
  fault,
  Model,
  open,
  type Opened,
  payload,
  settle,
  turns,
} from "./wal-harness.fixture.ts";
import { type Wal } from "./wal.ts";

async function reopen(disk: SimulatedDisk, model: Model): Promise<Opened> {
  const opened = await open(disk, model);
  model.accept(opened.recovered, true);
  return opened;
}

test("records that many groups append in one turn are one batch and one sync", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const syncs: number[] = [];
  const { wal } = await open(disk, model, { onSync: (_, bytes) => syncs.push(bytes) });
  const before = disk.operations;
  for (let group = 0; group < 10; group++) model.append(wal, group, 20);
  assert.ok(wal.pendingBytes > 200);
  wal.flush();
  wal.flush();
  await settle(wal);
  assert.equal(syncs.length, 1);
  assert.equal(disk.operations - before, 1);
  assert.equal(wal.statistics.batches, 1);
  assert.equal(wal.statistics.records, 10);
  assert.equal(model.durable, model.all.at(-1)?.position);
  await wal.close();
  await (await reopen(disk, model)).wal.close();
});

test("records that are appended during a write are the next batch, which starts by itself", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal } = await open(disk, model);
  model.append(wal, 1, 20);
  wal.flush();
  model.append(wal, 1, 20);
  model.append(wal, 2, 20);
  wal.flush();
  assert.equal(wal.statistics.batches, 0);
  await turns(8);
  assert.equal(wal.statistics.batches, 2);
  assert.equal(wal.pendingBytes, 0);
  await wal.close();
});

test("a batch ends at its size limit, and a larger record is a batch of its own", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal } = await open(disk, model);
  for (let count = 0; count < 30; count++) model.append(wal, 0, 100);
  model.append(wal, 0, 10_000);
  model.append(wal, 0, 100);
  await settle(wal);
  assert.ok(wal.statistics.batches >= 5);
  await wal.close();
  await (await reopen(disk, model)).wal.close();
});

test("a log with many segments is recovered in order", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal } = await open(disk, model);
  for (let round = 0; round < 100; round++) {
    model.append(wal, round % 7, 40 + ((round * 37) % 200));
    wal.flush();
    await turns(round % 5);
  }
  await settle(wal);
  assert.ok(wal.statistics.segmentsCreated > 5);
  await wal.close();
  const names = disk.names(DIRECTORY);
  assert.ok(names.includes("segment-0000000000000001.wal"));
  assert.ok(!names.some((name) => name.endsWith(".tmp")));
  await (await reopen(disk, model)).wal.close();
});

test("a checkpoint replaces earlier records of its group and deletes segments that are no longer needed", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal } = await open(disk, model);
  for (let round = 0; round < 60; round++) {
    model.append(wal, round % 2, 150);
    await settle(wal);
  }
  assert.ok(wal.logBytes(0) > 4000);
  wal.checkpoint(0, model.checkpoint(0, true));
  assert.equal(wal.logBytes(0), 0);
  await turns(40);
  assert.ok(wal.statistics.segmentsDeleted < 1, "the other group needs them");
  assert.deepEqual(wal.oldestGroups, [1]);
  model.append(wal, 0, 10);
  const before = disk.names(DIRECTORY).length;
  wal.checkpoint(1, [...model.checkpoint(1, false)]);
  await turns(150);
  assert.ok(wal.statistics.segmentsDeleted > 3);
  assert.ok(disk.names(DIRECTORY).length < before);
  await wal.close();
  const again = await reopen(disk, model);
  assert.equal(again.recovered.get(0)?.length, 2);
  assert.ok(again.wal.logBytes(0) < 100);
  await again.wal.close();
});

test("the first record after the start of a checkpoint keeps its segment", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal } = await open(disk, model);
  model.append(wal, 0, 50);
  wal.checkpoint(0, [...model.checkpoint(0, false)]);
  model.append(wal, 0, 50);
  await turns(60);
  for (let round = 0; round < 40; round++) {
    model.append(wal, 1, 200);
    await settle(wal);
  }
  wal.checkpoint(1, [...model.checkpoint(1, true)]);
  await turns(150);
  assert.deepEqual(wal.oldestGroups, [0]);
  await wal.close();
  await (await reopen(disk, model)).wal.close();
});

test("neither a mark without records nor a batch larger than a segment creates an empty segment", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal, idle } = await open(disk, model);
  model.append(wal, 0, 5000);
  await settle(wal);
  idle();
  await turns(10);
  assert.equal(wal.statistics.syncs, 2);
  assert.ok(wal.statistics.segmentsCreated < 1);
  model.append(wal, 0, 5000);
  await settle(wal);
  assert.equal(wal.statistics.segmentsCreated, 1);
  await wal.close();
  await (await reopen(disk, model)).wal.close();
});

test("writing a hint marks the earlier records as durable, but no extra write marks the hint itself", async () => {
  const { wal, idle } = await open(new SimulatedDisk(), new Model());
  for (const isHint of [false, true]) {
    wal.append(0, Uint8Array.of(1), undefined, isHint);
    await settle(wal);
  }
  idle();
  await turns(10);
  assert.equal(wal.statistics.syncs, 2);
  await wal.close();
});

test("if several checkpoints of a group are requested while one runs, only the latest is written", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal } = await open(disk, model);
  const begun: string[] = [];
  function* records(name: string, group: number): Generator<Uint8Array> {
    begun.push(name);
    yield* model.checkpoint(group, false);
  }
  for (let round = 0; round < 20; round++) model.append(wal, round % 2, 50);
  wal.checkpoint(0, records("a", 0));
  await turns(3);
  for (const name of ["b", "c"]) wal.checkpoint(0, records(name, 0));
  for (const name of ["d", "e"]) wal.checkpoint(1, records(name, 1));
  await turns(150);
  assert.deepEqual(begun, ["a", "c", "e"]);
  assert.equal(wal.statistics.checkpoints, 3);
  await wal.close();
  await (await reopen(disk, model)).wal.close();
});

test("a checkpoint is written in slices, one per turn of the event loop", async () => {
  const disk = new SimulatedDisk();
  const { wal } = await open(disk);
  let pulled = 0;
  function* records(): Generator<Uint8Array> {
    for (; pulled < 100; pulled++) yield payload(0, 100);
  }
  wal.checkpoint(0, records());
  await turns(4);
  assert.ok(pulled > 0 && pulled < 10, `${pulled} pulled`);
  await wal.close();
  assert.ok(!disk.names(DIRECTORY).some((name) => name.startsWith("checkpoint")));
});

/**
 * Opens a log and starts a checkpoint that takes 30 chunks. The checkpoint pauses after the first chunk, and each pause
 * lasts until the test calls its callback.
 */
async function pausedCheckpoint(disk: SimulatedDisk): Promise<[Wal, Set<() => void>]> {
  const slicePauseMs = 7;
  const pauses = new Set<() => void>();
  const { wal } = await open(disk, new Model(), {
    slicePauseMs,
    startTimer: (delayMs, callback) => {
      if (delayMs === slicePauseMs) pauses.add(callback);
      return () => pauses.delete(callback);
    },
  });
  wal.checkpoint(
    0,
    Array.from({ length: 30 }, () => payload(0, 300)),
  );
  await turns(50);
  assert.equal(pauses.size, 1);
  return [wal, pauses];
}

async function endPauses(pauses: Set<() => void>): Promise<void> {
  for (const end of pauses) end();
  pauses.clear();
  await turns(200);
}

test("a checkpoint pauses after each slice but the last", async () => {
  const [wal, pauses] = await pausedCheckpoint(new SimulatedDisk());
  let count = 0;
  for (; pauses.size > 0; count++) await endPauses(pauses);
  assert.deepEqual([count, wal.statistics.checkpoints], [30, 1]);
  await wal.close();
});

test("a checkpoint does not pause while the log grows quickly", async () => {
  const [wal, pauses] = await pausedCheckpoint(new SimulatedDisk());
  wal.append(1, payload(1, 3000));
  await settle(wal);
  await endPauses(pauses);
  assert.deepEqual([pauses.size, wal.statistics.checkpoints], [0, 1]);
  await wal.close();
});

test("close abandons a checkpoint without waiting for the end of its pause", async () => {
  const disk = new SimulatedDisk();
  const [wal, pauses] = await pausedCheckpoint(disk);
  await wal.close();
  assert.equal(pauses.size, 0);
  assert.ok(!disk.names(DIRECTORY).some((name) => name.startsWith("checkpoint")));
});

test("an empty checkpoint deletes all records of a group", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal } = await open(disk, model);
  model.append(wal, 3, 50);
  wal.checkpoint(3, []);
  await turns(60);
  await wal.close();
  const again = await open(disk);
  assert.deepEqual([...again.recovered.keys()], []);
  await again.wal.close();
});

test("a checkpoint fails if its records throw, and the error contains the group", async () => {
  const { wal, failures } = await open(new SimulatedDisk());
  wal.checkpoint(7, {
    next() {
      throw new TypeError("no such field");
    },
  });
  await turns(10);
  assert.match(failures[0]?.message ?? "", /checkpoint of group 7 failed \(no such field\)/);
  await wal.close();
});

test("a failed write is final: it is reported once, and later appends are rejected", async () => {
  for (const code of ["EIO", "ENOSPC"] as const) {
    const disk = new SimulatedDisk(seededRandom(5));
    const model = new Model();
    const { wal, failures } = await open(disk, model);
    model.append(wal, 0, 30);
    await settle(wal);
    const { durable } = model;
    disk.fault = ({ type }) => (type === "writeDurably" ? code : undefined);
    model.append(wal, 0, 30);
    wal.flush();
    model.append(wal, 0, 30);
    await turns(5);
    disk.fault = () => undefined;
    wal.flush();
    await turns(5);
    assert.equal(failures.length, 1);
    assert.equal(failures[0]?.code, code === "EIO" ? "io" : "diskFull");
    assert.throws(() => wal.append(0, payload(0, 4)), failures[0]);
    assert.throws(() => wal.checkpoint(0, []), failures[0]);
    assert.equal(model.durable, durable);
    await wal.close();
    const again = await open(disk.restart(true), model);
    model.accept(again.recovered);
    await again.wal.close();
  }
});

test("a checkpoint that does not fit on the disk is abandoned and reported, and the log continues", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  let reports = 0;
  const { wal, failures } = await open(disk, model, { onCheckpointTooLarge: () => reports++ });
  model.append(wal, 0, 300);
  await settle(wal);
  disk.fault = ({ type }) => (type === "write" ? "ENOSPC" : undefined);
  wal.checkpoint(0, [...model.checkpoint(0, false)]);
  await turns(20);
  disk.fault = () => undefined;
  model.append(wal, 0, 30);
  await settle(wal);
  assert.deepEqual([failures, wal.statistics.checkpoints, reports], [[], 0, 1]);
  await wal.close();
  await (await reopen(disk, model)).wal.close();
});

test("a failure of any background operation is final and reported once", async () => {
  for (const type of ["open", "write", "sync", "rename", "syncDirectory", "unlink"] as const) {
    const disk = new SimulatedDisk(seededRandom(1));
    const model = new Model();
    const { wal, failures } = await open(disk, model);
    disk.fault = (operation) => (operation.type === type ? "EIO" : undefined);
    for (let round = 0; round < 30 && failures.length === 0; round++) {
      model.append(wal, 0, 200);
      wal.flush();
      if (round % 10 === 9) wal.checkpoint(0, [...model.checkpoint(0, true)]);
      await turns(12);
    }
    await turns(40);
    assert.equal(failures.length, 1, type);
    assert.equal(failures[0]?.code, "io");
    await wal.close();
    const again = await open(disk.restart(false), model);
    model.accept(again.recovered);
    await again.wal.close();
  }
});

test("records that were read after a failed sync are written again, so that they survive the next power failure", async () => {
  for (let seed = 0; seed < 20; seed++) {
    const disk = new SimulatedDisk(seededRandom(seed));
    const model = new Model();
    const { wal } = await open(disk, model);
    model.append(wal, 0, 30);
    await settle(wal);
    disk.fault = ({ type }) => (type === "writeDurably" ? "EIO" : undefined);
    model.append(wal, 0, 300);
    wal.flush();
    await turns(3);
    await wal.close();
    const killed = disk.restart(false);
    const again = await open(killed, model);
    model.accept(again.recovered);
    const last = await open(killed.restart(true), model);
    model.accept(last.recovered, true);
    await last.wal.close();
    await again.wal.close();
  }
});

test("a closed log rejects appends, and closing completes earlier ones", async () => {
  const disk = new SimulatedDisk();
  const model = new Model();
  const { wal, failures } = await open(disk, model);
  model.append(wal, 0, 30);
  const closing = wal.close();
  assert.throws(() => wal.append(0, payload(1, 4)), { code: "closed" });
  await closing;
  await wal.close();
  assert.equal(model.durable, 1);
  assert.deepEqual(failures, []);
  await (await reopen(disk.restart(true), model)).wal.close();
});

test("a record over the limit and an invalid group are rejected", async () => {
  const { wal } = await open(new SimulatedDisk());
  assert.throws(() => wal.append(0, new Uint8Array(MAX_RECORD_BYTES + 1)), { code: "recordTooLarge" });
  for (const group of [-1, 0.5, 0xffff_ffff, 2 ** 32]) {
    assert.throws(() => wal.append(group, payload(0, 4)), InvariantViolation);
  }
  await wal.close();
});

test("a log that must exist is not created", async () => {
  const error = await fault(() => open(new SimulatedDisk(), new Model(), { mustExist: true }));
  assert.equal(error.code, "missingSegment");
});

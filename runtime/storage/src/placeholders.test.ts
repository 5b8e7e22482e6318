/**
 * Damage in the middle of a log with placeholders: each damaged record is replaced by its
 * placeholder, and all others are recovered.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Disk } from "./disk.ts";
import { StorageError } from "./errors.ts";
import { FrameCursor, RECORD, INTACT } from "./frame.ts";
import { HEADER_BYTES } from "./layout.ts";
import { SimulatedDisk } from "./simulated-disk.ts";
import { seededRandom, DIRECTORY, fault, Model, open, settle, turns } from "./wal-harness.fixture.ts";

const SECTOR_BYTES = 512;

/** A closed log of one group; all records have placeholders. */
async function written(records: number, segmentBytes: number): Promise<{ disk: SimulatedDisk; model: Model }> {
  const disk = new SimulatedDisk(seededRandom(4));
  const model = new Model(true);
  const { wal } = await open(disk, model, { segmentBytes });
  for (let i = 0; i < records; i++) {
    model.append(wal, 0, 40 + ((i * 53) % 200));
    if (i % 3 === 0) await settle(wal);
  }
  await wal.close();
  return { disk: disk.restart(true), model };
}

function segments(disk: SimulatedDisk): string[] {
  const names = disk.names(DIRECTORY).filter((name) => name.endsWith(".wal"));
  return names.map((name) => `${DIRECTORY}/${name}`);
}

/** Positions of the frames and payloads in a segment. */
function frames(bytes: Uint8Array): { offset: number; payload: number; end: number }[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const cursor = new FrameCursor();
  const found = [];
  for (let offset = HEADER_BYTES; ; offset += cursor.size) {
    const salt = view.getUint32(8, true);
    const status = cursor.read(bytes, view, offset, bytes.length - offset, salt);
    if (status !== INTACT) return found;
    const { payloadStart, payloadEnd, kind } = cursor;
    if (kind === RECORD) found.push({ offset, payload: payloadStart, end: payloadEnd });
  }
}

test("a record with a damaged payload is identified by its header, and the records around it are recovered", async () => {
  const { disk, model } = await written(40, 4096);
  const all = [...model.all];
  for (const path of segments(disk)) {
    const whole = disk.peek(path)?.slice() ?? new Uint8Array(0);
    for (const { payload, end } of frames(whole)) {
      const flipped = whole.slice();
      for (let at = payload; at < end; at++) flipped[at] = (flipped[at] ?? 0) ^ 0x55;
      const damaged = disk.restart(false);
      damaged.overwrite(path, flipped);
      const { wal, recovered } = await open(damaged);
      model.all = [...all];
      model.accept(recovered, true);
      assert.equal(model.lost.length, 1);
      assert.equal(wal.statistics.recordsLost, 1);
      await wal.close();
    }
  }
});

test("records in a lost sector are identified by a later inventory", async () => {
  const { disk, model } = await written(150, 1 << 16);
  const all = [...model.all];
  const [path = ""] = segments(disk);
  const whole = disk.peek(path)?.slice() ?? new Uint8Array(0);
  const { offset: end = 0 } = frames(whole).at(-1) ?? {};
  let refused = 0;
  let bridged = 0;
  // Leave the last sectors intact. They hold the frames which prove that earlier records were durable, and without that
  // proof the damage would look like a torn write.
  for (let sector = SECTOR_BYTES; sector + SECTOR_BYTES < end; sector += SECTOR_BYTES) {
    const zeroed = whole.slice();
    zeroed.fill(sector % (2 * SECTOR_BYTES) === 0 ? 0 : 0xee, sector, sector + SECTOR_BYTES);
    const damaged = disk.restart(false);
    damaged.overwrite(path, zeroed);
    try {
      const { wal, recovered } = await open(damaged);
      model.all = [...all];
      model.accept(recovered, true);
      assert.ok(model.lost.length > 0);
      bridged++;
      await wal.close();
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      assert.equal(error.code, "corruptRecord");
      // Recovery may fail only for damage near the end of the log, where the records' placeholders have no second copy
      // yet.
      assert.ok(end - sector < 3 * 4096, `${sector} of ${end}`);
      refused++;
    }
  }
  assert.ok(bridged > 10, `${bridged} bridged`);
  assert.ok(refused < 24, `${refused} refused`);
});

test("recovery continues after damage across segments, in their first records and in their seals", async () => {
  const { disk, model } = await written(200, 8192);
  const all = [...model.all];
  const paths = segments(disk);
  assert.ok(paths.length >= 4);
  const damaged = disk.restart(false);
  for (const path of paths.slice(0, 2)) {
    const bytes = damaged.peek(path)?.slice() ?? new Uint8Array(0);
    bytes.fill(0xaa, HEADER_BYTES, HEADER_BYTES + 700);
    bytes.fill(0, bytes.length - 1500);
    damaged.overwrite(path, bytes);
  }
  const { wal, recovered } = await open(damaged, model);
  model.all = [...all];
  model.accept(recovered, true);
  assert.ok(model.lost.length > 4);
  const before = model.lost;
  // A second recovery has the same result, and the log continues.
  model.append(wal, 0, 50);
  await settle(wal);
  await wal.close();
  const again = await open(damaged.restart(true), model);
  model.accept(again.recovered, true);
  assert.deepEqual(model.lost, before);
  await again.wal.close();
});

test("after a restart, the log still writes inventories for earlier records", async () => {
  const disk = new SimulatedDisk(seededRandom(2));
  const model = new Model(true);
  const first = await open(disk, model, { segmentBytes: 1 << 16 });
  for (let i = 0; i < 20; i++) model.append(first.wal, 0, 100);
  await first.wal.close();
  const second = await open(disk, model, { segmentBytes: 1 << 16 });
  model.accept(second.recovered, true);
  for (let i = 0; i < 150; i++) {
    model.append(second.wal, 0, 100);
    await settle(second.wal);
  }
  await second.wal.close();
  const [path = ""] = segments(disk);
  const bytes = disk.peek(path)?.slice() ?? new Uint8Array(0);
  bytes.fill(0, HEADER_BYTES, HEADER_BYTES + 2048);
  disk.overwrite(path, bytes);
  const { wal, recovered } = await open(disk);
  model.accept(recovered, true);
  assert.ok(model.lost.length >= 10, `${model.lost.length} lost`);
  await wal.close();
});

test("after a restart, the log does not repeat inventories that it has written", async () => {
  const disk = new SimulatedDisk(seededRandom(2));
  const model = new Model(true);
  const first = await open(disk, model, { segmentBytes: 1 << 18 });
  for (let i = 0; i < 800; i++) {
    model.append(first.wal, 0, 100);
    if (i % 8 === 0) await settle(first.wal);
  }
  await first.wal.close();
  const { wal, recovered } = await open(disk, model);
  model.accept(recovered, true);
  for (let i = 0; i < 40; i++) {
    model.append(wal, 0, 100);
    await settle(wal);
  }
  await wal.close();
  const { bytes } = wal.statistics;
  assert.ok(bytes < 12_000, `${bytes} bytes for 40 records`);
});

test("damage to a record without a placeholder is an error, unless a checkpoint has replaced it", async () => {
  const disk = new SimulatedDisk(seededRandom(6));
  const model = new Model();
  const { wal } = await open(disk, model, { segmentBytes: 1 << 16 });
  model.append(wal, 0, 100);
  await settle(wal);
  model.append(wal, 1, 100);
  await settle(wal);
  wal.checkpoint(0, [...model.checkpoint(0, false)]);
  await turns(60);
  await wal.close();
  const [path = ""] = segments(disk);
  const whole = disk.peek(path)?.slice() ?? new Uint8Array(0);
  const [first, second] = frames(whole);
  const damage = (at: number): SimulatedDisk => {
    const damaged = disk.restart(false);
    const bytes = whole.slice();
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    damaged.overwrite(path, bytes);
    return damaged;
  };
  const replaced = await open(damage((first?.payload ?? 0) + 8));
  model.accept(replaced.recovered, true);
  assert.equal(replaced.wal.statistics.recordsLost, 0);
  await replaced.wal.close();
  const error = await fault(() => open(damage((second?.payload ?? 0) + 8)));
  assert.equal(error.code, "corruptRecord");
  assert.match(error.message, /record 2.*is still needed.*nothing was modified/);
});

/** Wraps `disk` so that the bytes from `from` to `to` of one file cannot be read. */
function unreadable(disk: SimulatedDisk, path: string, from: number, to: number): Disk {
  return {
    open: (name, mode, done) =>
      disk.open(name, mode, (error, file) => {
        if (file !== undefined && name.replaceAll("\\", "/") === path) {
          const read = file.read.bind(file);
          file.read = (into, length, position, got) => {
            if (position >= to || position + length <= from) read(into, length, position, got);
            else got(Object.assign(new Error("bad sector"), { code: "EIO" }), undefined);
          };
        }
        done(error, file);
      }),
    rename: (...args) => disk.rename(...args),
    unlink: (...args) => disk.unlink(...args),
    makeDirectory: (...args) => disk.makeDirectory(...args),
    list: (...args) => disk.list(...args),
    syncDirectory: (...args) => disk.syncDirectory(...args),
  };
}

test("recovery continues after an unreadable sector as after a damaged one, but never treats it as a torn tail", async () => {
  const { disk, model } = await written(200, 1 << 16);
  const [path = ""] = segments(disk);
  const whole = disk.peek(path)?.slice() ?? new Uint8Array(0);
  const { offset: end = 0 } = frames(whole).at(-1) ?? {};
  const { wal, recovered } = await open(disk, new Model(), { disk: unreadable(disk, path, 8192, 8192 + 512) });
  model.accept(recovered, true);
  assert.ok(model.lost.length > 4);
  await wal.close();
  const last = unreadable(disk, path, end, end + 512);
  const error = await fault(() => open(disk, new Model(), { disk: last }));
  assert.equal(error.code, "io");
  assert.match(error.message, /cannot read .*bad sector/);
});

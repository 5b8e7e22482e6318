/** Named scenarios of disks and applied state. Each is a bug that occurred in another system. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type DiskFault, SimulatedDisk } from "./simulated-disk.ts";
import { crashAt, seededRandom, DIRECTORY, fault, Model, open, settle, turns } from "./wal-harness.fixture.ts";

function files(disk: SimulatedDisk, end: string): string[] {
  return disk.names(DIRECTORY).filter((name) => name.endsWith(end));
}

test("applied-ahead-of-the-log: a checkpoint counts only once the log that it replaces is durable", async () => {
  for (let seed = 0; seed < 20; seed++) {
    const disk = new SimulatedDisk(seededRandom(seed));
    const model = new Model();
    const { wal } = await open(disk, model);
    model.append(wal, 0, 50);
    await settle(wal);
    // From here on, no write of the log reaches the disk, but all others do.
    disk.fault = ({ type }): DiskFault => (type === "writeDurably" ? "EIO" : undefined);
    model.append(wal, 0, 50);
    wal.checkpoint(0, [...model.checkpoint(0, true)]);
    await turns(60);
    assert.deepEqual(files(disk, ".ckpt"), [], "the state is not ahead of the log");
    await wal.close();
    const again = await open(disk.restart(true), model);
    model.accept(again.recovered);
    await again.wal.close();
  }
});

test("state-and-index-in-one-checkpoint: after a crash the state is from before or after a checkpoint, never a mixture", async () => {
  const work = async (disk: SimulatedDisk, model: Model): Promise<void> => {
    const { wal } = await open(disk, model);
    for (let count = 0; count < 6; count++) model.append(wal, count % 2, 300);
    await settle(wal);
    wal.checkpoint(0, [...model.checkpoint(0, false)]);
    await turns(60);
    await wal.close();
  };
  const whole = new SimulatedDisk(seededRandom(1));
  await work(whole, new Model());
  let checkpoints = 0;
  for (let at = 0; at < whole.operations; at++) {
    const disk = new SimulatedDisk(seededRandom(at));
    const model = new Model();
    await crashAt(disk, at, () => work(disk, model));
    const { wal, recovered } = await open(disk.restart(true), model);
    // Check that nothing was recovered twice, once from the checkpoint and once from the log.
    model.accept(recovered);
    checkpoints += files(disk, ".ckpt").length;
    await wal.close();
  }
  assert.ok(checkpoints > 0 && checkpoints < whole.operations, `${checkpoints} checkpoints`);
});

test("values-before-checkpoint: a checkpoint is reported complete only when no crash can undo it", async () => {
  let completions = 0;
  for (let at = 0, outcome = "crashed"; outcome === "crashed"; at++) {
    const [disk, model] = [new SimulatedDisk(seededRandom(at)), new Model()];
    const before = completions;
    outcome = await crashAt(disk, at, async () => {
      const { wal } = await open(disk, model);
      model.append(wal, 0, 300);
      const completed = (): void => void completions++;
      wal.checkpoint(0, Object.assign([...model.checkpoint(0, false)], { completed }));
      await turns(60);
      await wal.close();
    });
    if (completions > before) assert.equal(files(disk.restart(true), ".ckpt").length, 1);
  }
  assert.ok(completions > 1);
});

test("zeros-before-large-batches: segments for large batches are not filled first, and recover as others do", async () => {
  const fills = async (recordBytes: number): Promise<number> => {
    const [disk, model] = [new SimulatedDisk(), new Model()];
    const { wal } = await open(disk, model, { segmentBytes: 3 << 20 });
    let writes = 0;
    disk.fault = ({ type }): DiskFault => void (type === "write" && writes++);
    while (wal.statistics.segmentsCreated === 0) {
      model.append(wal, 0, recordBytes);
      await settle(wal);
    }
    const again = await open(disk.restart(true), model);
    model.accept(again.recovered);
    await again.wal.close();
    return writes;
  };
  // Count the writes that prepare a segment. There is one for the header, and one for each MiB of zeros. A sparse
  // segment gets a single write at its end instead of the zeros.
  assert.deepEqual([await fills(30_000), await fills(100_000)], [4, 2]);
});

test("failed-sync-is-final: after a failed sync nothing is acknowledged, even if later syncs would succeed", async () => {
  for (const type of ["writeDurably", "sync"] as const) {
    const disk = new SimulatedDisk(seededRandom(3));
    const model = new Model();
    const { wal, failures } = await open(disk, model);
    model.append(wal, 0, 50);
    await settle(wal);
    const { durable } = model;
    let failed = 0;
    disk.fault = (operation): DiskFault => (operation.type === type && failed++ === 0 ? "EIO" : undefined);
    if (type === "sync") wal.checkpoint(0, [...model.checkpoint(0, false)]);
    else model.append(wal, 0, 50);
    wal.flush();
    await turns(60);
    assert.equal(failed, 1, "there was no second try");
    assert.equal(failures.length, 1);
    assert.throws(() => wal.append(0, new Uint8Array(4)), { code: "io" });
    assert.equal(model.durable, durable);
    await wal.close();
  }
});

test("torn-tail-or-damage: a torn tail is truncated; other damage is repaired or reported", async () => {
  for (const placeholders of [true, false]) {
    const disk = new SimulatedDisk(seededRandom(8));
    const model = new Model(placeholders);
    const { wal } = await open(disk, model, { segmentBytes: 1 << 16 });
    for (let count = 0; count < 5; count++) {
      model.append(wal, 0, 100);
      await settle(wal);
    }
    const path = `${DIRECTORY}/segment-0000000000000001.wal`;
    const whole = disk.peek(path)?.slice() ?? new Uint8Array(0);
    const end = whole.findLastIndex((byte) => byte !== 0);
    const flipped = (at: number): SimulatedDisk => {
      const damaged = disk.restart(true);
      const bytes = whole.slice();
      bytes[at] = (bytes[at] ?? 0) ^ 0x10;
      damaged.overwrite(path, bytes);
      return damaged;
    };
    const all = [...model.all];
    // No later write shows that the last batch was durable.
    model.durable = all.at(-2)?.position ?? 0;
    const torn = await open(flipped(end - 20), model);
    model.accept(torn.recovered);
    assert.equal(model.all.length, 4);
    await torn.wal.close();
    // Now flip a bit in the middle of the first record.
    model.all = [...all];
    if (placeholders) {
      const bridged = await open(flipped(150));
      model.accept(bridged.recovered, true);
      assert.equal(model.lost.length, 1);
      await bridged.wal.close();
    } else {
      const error = await fault(() => open(flipped(150)));
      assert.equal(error.code, "corruptRecord");
    }
    await wal.close();
  }
});

test("segment-deleted: a missing segment is an error, even if inventories cover all its records", async () => {
  const disk = new SimulatedDisk(seededRandom(5));
  const model = new Model(true);
  const { wal } = await open(disk, model, { segmentBytes: 8192 });
  for (let count = 0; count < 200; count++) {
    model.append(wal, 0, 100);
    if (count % 4 === 0) await settle(wal);
  }
  await wal.close();
  const segments = files(disk, ".wal");
  assert.ok(segments.length >= 4);
  for (const name of segments) {
    const damaged = disk.restart(true);
    damaged.remove(`${DIRECTORY}/${name}`);
    const error = await fault(() => open(damaged));
    assert.equal(error.code, "missingSegment", name);
    assert.match(error.message, new RegExp(name));
  }
});

test("disk-full: the node stops with an instruction, and no acknowledged record is missing after space was freed", async () => {
  for (const type of ["write", "writeDurably", "open", "sync"] as const) {
    const disk = new SimulatedDisk(seededRandom(7));
    const model = new Model();
    const { wal, failures } = await open(disk, model);
    for (let count = 0; count < 4; count++) model.append(wal, 0, 150);
    await settle(wal);
    disk.fault = (operation): DiskFault => (operation.type === type ? "ENOSPC" : undefined);
    for (let count = 0; count < 20 && failures.length === 0; count++) {
      model.append(wal, 0, 150);
      wal.flush();
      await turns(12);
    }
    assert.equal(failures.length, 1, type);
    assert.match(failures[0]?.message ?? "", /^no space left to .*: free some and start again/);
    await wal.close();
    const again = await open(disk.restart(true), model);
    model.accept(again.recovered);
    model.append(again.wal, 0, 150);
    await settle(again.wal);
    await again.wal.close();
  }
});

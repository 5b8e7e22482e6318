import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { type ValueFile, ValueLost, Values } from "@quorate/consensus";
import { type Disk, type DiskFile, nodeDisk } from "@quorate/storage";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { ValueCache } from "./value-cache.ts";
import { ValueDirectory, type ValueDirectoryOptions } from "./value-directory.ts";

const value = (ref: number): Uint8Array => new Uint8Array(Buffer.alloc(10_000, `value ${ref};`));

const OWNER = { keptRefs: () => range(1, 101) };

function directory(t: TestContext, dataDir: string, more: Partial<ValueDirectoryOptions> = {}) {
  const opened = new ValueDirectory({ dataDir, group: 1, onFailure: assert.ifError, ...more });
  atEnd(t, () => opened.close());
  return opened;
}

async function write(file: ValueFile, from: number, to: number): Promise<void> {
  for (let ref = from; ref <= to; ref++) file.write(ref, value(ref));
  await until(() => file.sync(to) && file.undeleted.length === 0);
}

/** Creates a file with the values 1 to 100, and closes it. */
async function stored(t: TestContext) {
  const dataDir = temporaryDirectory(t);
  const disk = directory(t, dataDir);
  const file = disk.create(OWNER)!;
  await write(file, 1, 100);
  await disk.close();
  return { dataDir, name: file.name, mdb: path.join(dataDir, "values", `1-${file.name}-1.mdb`) };
}

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

const DAMAGES: Readonly<Record<string, (bytes: Buffer) => Buffer>> = {
  "a wrong byte": (bytes) => bytes.fill(0, bytes.indexOf("value 50;"), bytes.indexOf("value 50;") + 1),
  "a lost end": (bytes) => bytes.subarray(0, bytes.length / 2),
  "a lost header": (bytes) => bytes.fill(0, 0, 8192),
  "lost pages": (bytes) => bytes.fill(0, 8192),
  "no bytes": (bytes) => bytes.subarray(0, 0),
};

for (const [damage, apply] of Object.entries(DAMAGES)) {
  test(`a file with ${damage} returns each value as it was written, or not at all`, async (t) => {
    const { dataDir, name, mdb } = await stored(t);
    fs.writeFileSync(mdb, apply(fs.readFileSync(mdb)));
    const file = directory(t, dataDir).open(name, OWNER);
    const lost = lostIn(file);
    if (damage === "a wrong byte") assert.deepEqual(lost, [50]);
    else assert.ok(lost.includes(100));
  });
}

/** Returns the references up to `last` whose values a file cannot read, and checks the others. */
function lostIn(file: ValueFile, last: number = 100, valueOf: typeof value = value): readonly number[] {
  return range(1, last).filter((ref) => {
    try {
      assert.deepEqual(file.peek!(ref), valueOf(ref));
      return false;
    } catch (error) {
      if (error instanceof ValueLost) return true;
      throw error;
    }
  });
}

test("a file whose whole tree is damaged is kept aside, and new values go to another one", async (t) => {
  const { dataDir, name, mdb } = await stored(t);
  const disk = directory(t, dataDir);
  const file = disk.open(name, OWNER);
  fs.writeFileSync(mdb, fs.readFileSync(mdb).fill(0, 8192), { flag: "r+" });
  await write(file, 101, 101);
  await disk.close();
  assert.deepEqual(lostIn(directory(t, dataDir).open(name, OWNER), 101), range(1, 100));
  assert.ok(fs.existsSync(`${mdb}-damaged`));
});

test("a damaged page of the tree costs only the values on it", async (t) => {
  const dataDir = temporaryDirectory(t);
  const refs = range(1, 200);
  const small = (ref: number): Uint8Array => value(ref).subarray(0, 300);
  const file = directory(t, dataDir).create({ keptRefs: () => refs })!;
  for (const ref of refs) file.write(ref, small(ref));
  await until(() => file.sync(200));
  const mdb = path.join(dataDir, "values", `1-${file.name}-1.mdb`);
  const bytes = fs.readFileSync(mdb);
  // LMDB's pages are as large as the machine's. The first two contain its magic number at the same place.
  const magic = Buffer.from("dec0efbe", "hex");
  const pageBytes = bytes.indexOf(magic, 100) - bytes.indexOf(magic);
  // A page that was split keeps stale bytes, so the value may appear on several pages.
  for (let at; (at = bytes.indexOf("value 100;")) >= 0;) bytes.fill(0, at & -pageBytes, (at & -pageBytes) + pageBytes);
  fs.writeFileSync(mdb, bytes, { flag: "r+" });
  await file.prefetch(refs);
  const lost = lostIn(file, 200, small);
  assert.ok(lost.includes(100) && lost.length < 100);
  for (const ref of lost) file.replace(ref, small(ref));
  file.write(201, small(201));
  await until(() => file.sync(201));
  for (const ref of refs) assert.deepEqual(file.peek!(ref), small(ref));
  assert.ok(!fs.existsSync(mdb) && !fs.existsSync(`${mdb}-damaged`));
});

/** A disk on which the block at `offset` of any file cannot be read until it has been written. */
function withBadBlock(offset: number): Disk {
  let isBad = true;
  const covers = (position: number, length: number) => position <= offset && offset < position + length;
  const open: Disk["open"] = (file, mode, done) =>
    nodeDisk.open(file, mode, (error, real) => {
      const faulty: Partial<DiskFile> = {
        read(into, length, position, got) {
          if (isBad && covers(position, length)) got(Object.assign(new Error("i/o error"), { code: "EIO" }), undefined);
          else real!.read(into, length, position, got);
        },
        writeDurably(from, length, position, written) {
          isBad &&= !covers(position, length);
          real!.writeDurably(from, length, position, written);
        },
      };
      done(error, real && Object.assign(Object.create(real) as DiskFile, faulty));
    });
  return { ...nodeDisk, open };
}

test("a scan reports an unreadable block, and erases it only if it may, so that just its value is lost", async (t) => {
  const { dataDir, name, mdb } = await stored(t);
  const content = fs.readFileSync(mdb);
  const disk = withBadBlock((content.indexOf("value 50;") & -4096) + 4096);
  const file = directory(t, dataDir, { disk }).open(name, OWNER);
  assert.deepEqual((await file.scan!(0, false)).unreadable, { path: mdb, isErased: false });
  assert.ok(fs.readFileSync(mdb).equals(content));
  assert.deepEqual((await file.scan!(0, true)).unreadable, { path: mdb, isErased: true });
  assert.deepEqual(await file.scan!(0, true), { bytes: 1 << 20 });
  assert.deepEqual(await file.scan!(content.length, true), { bytes: 0 });
  assert.deepEqual(lostIn(file), [50]);
});

test("the sizes from LMDB's statistics agree with the file and its values", async (t) => {
  const { dataDir, name, mdb } = await stored(t);
  const { diskBytes, usedBytes } = directory(t, dataDir).open(name, OWNER).sizes();
  const fileBytes = fs.statSync(mdb).size;
  assert.ok(
    1_000_000 <= usedBytes && usedBytes <= diskBytes && diskBytes <= fileBytes,
    `${usedBytes} of ${diskBytes} bytes are used, and the file has ${fileBytes}`,
  );
});

test("the space of deleted values is used again, and defragment returns it while values are written", async (t) => {
  const { dataDir, name } = await stored(t);
  const disk = directory(t, dataDir);
  const file = disk.open(name, OWNER);
  for (let ref = 101; ref < 1100; ref += 100) {
    file.delete(range(ref - 100, ref - 1));
    await write(file, ref, ref + 99);
  }
  assert.ok(file.sizes().diskBytes < 5_000_000, `${file.sizes().diskBytes} bytes for 1 MB`);
  await write(file, 1101, 2000);
  file.delete(range(1001, 1600));
  const defragmented = file.defragment();
  await write(file, 2001, 2010);
  file.delete([1601]);
  await defragmented;
  await write(file, 2011, 2020);
  await disk.close();
  const [mdb, ...others] = fs.readdirSync(path.join(dataDir, "values")).toSorted();
  assert.deepEqual(others, [`${mdb}-lock`]);
  assert.ok(fs.statSync(path.join(dataDir, "values", mdb!)).size < 5_500_000);
  const reopened = directory(t, dataDir).open(name, OWNER);
  assert.throws(() => reopened.read(1601), ValueLost);
  for (const ref of range(1602, 2020)) assert.deepEqual(reopened.read(ref), value(ref));
});

test("without lmdb, values stay in memory with a warning, and those on disk are refused", async (t) => {
  const { dataDir, name, mdb } = await stored(t);
  const warnings: unknown[] = [];
  const disk = directory(t, dataDir, {
    load: () => assert.fail("no native build"),
    logger: { warn: (text: unknown) => void warnings.push(text) },
  });
  assert.throws(() => disk.open(name, OWNER), /lmdb cannot be loaded \(no native build\)/);
  assert.ok(fs.existsSync(mdb));
  const values = new Values();
  values.attach(disk);
  for (const ref of [1, 2]) assert.deepEqual(values.read(values.append(value(ref))), value(ref));
  assert.equal(warnings.length, 1);
  assert.match(String(warnings[0]), /^large values stay in memory/);
});

test("the cache is bounded over all files, and keeps what is read often", () => {
  const cache = new ValueCache(100_000);
  for (let ref = 1; ref <= 100; ref++) {
    cache.add(ref % 2 === 0 ? "even" : "odd", ref, value(ref));
    assert.deepEqual(cache.get("odd", 1), value(1));
    assert.ok(cache.bytesOf("even") + cache.bytesOf("odd") <= 100_000);
  }
  assert.equal(cache.get("even", 2), undefined);
});

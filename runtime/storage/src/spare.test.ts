/** Tests the spare of a checkpoint, which stands in for the records that damage has made unreadable. */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { unsyncedDisk } from "./node-disk.ts";
import { Wal } from "./wal.ts";
import { fault } from "./wal-harness.fixture.ts";

const RECORDS = ["boot", "state 1", "state 2", "vote"];

async function open(directory: string) {
  const records: string[] = [];
  const wal = await Wal.open(
    {
      directory,
      disk: unsyncedDisk,
      segmentBytes: 1024,
      onDurable: () => {},
      onFailure: assert.ifError,
      standInOf: (_group, record) => (Buffer.from(record).includes("state") ? Buffer.from("lost") : record),
    },
    (_group, record) => void records.push(Buffer.from(record).toString()),
  );
  return { wal, records };
}

function checkpoint(wal: Wal, records: readonly string[]): Promise<void> {
  return new Promise((completed) => {
    wal.checkpoint(
      1,
      Object.assign(
        records.map((each) => Buffer.from(each)),
        { completed },
      ),
    );
  });
}

/** Writes a log with a checkpoint and one record after it. */
async function written(t: TestContext) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const { wal } = await open(directory);
  wal.append(1, Buffer.from("replaced"));
  await checkpoint(wal, RECORDS);
  wal.append(1, Buffer.from("later"));
  await wal.close();
  const named = (prefix: string): string =>
    path.join(
      directory,
      fs.readdirSync(directory).find((name) => name.startsWith(prefix))!,
    );
  return { directory, file: named("checkpoint"), spare: named("spare") };
}

test("wherever a checkpoint is damaged or cut short, its spare supplies the rest", async (t) => {
  const { directory, file } = await written(t);
  const intact = fs.readFileSync(file);
  const outcomes = new Set<string>();
  for (let at = 0; at < intact.length; at += 8) {
    for (const content of [intact.subarray(0, at), intact.map((byte, index) => (index === at ? byte ^ 1 : byte))]) {
      fs.rmSync(file);
      fs.writeFileSync(file, content);
      const { wal, records } = await open(directory);
      await wal.close();
      assert.deepEqual(wal.damagedCheckpoints, [file]);
      outcomes.add(records.join());
    }
  }
  assert.deepEqual(
    [...outcomes],
    ["boot,lost,lost,vote,later", "boot,state 1,lost,vote,later", "boot,state 1,state 2,vote,later"],
  );
});

test("a damaged spare loses no record, is found by the scrub, and is replaced with its checkpoint", async (t) => {
  const { directory, spare } = await written(t);
  fs.truncateSync(spare, 50);
  const { wal, records } = await open(directory);
  assert.deepEqual(records, [...RECORDS, "later"]);
  assert.deepEqual(await wal.scrub(async () => {}), [spare]);
  await checkpoint(wal, RECORDS);
  await checkpoint(wal, RECORDS);
  await wal.close();
  assert.ok(!fs.existsSync(spare));
});

test("a spare that is damaged too, or belongs to another checkpoint, is not used for recovery", async (t) => {
  const [{ directory, file, spare }, other] = [await written(t), await written(t)];
  fs.truncateSync(file, 100);
  for (const content of [fs.readFileSync(spare).subarray(0, -8), fs.readFileSync(other.spare)]) {
    fs.writeFileSync(spare, content);
    const { fault: found } = await fault(() => open(directory));
    assert.deepEqual([found.code, "path" in found && found.path], ["corruptCheckpoint", file]);
  }
});

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { unsyncedDisk } from "./node-disk.ts";
import { SimulatedDisk } from "./simulated-disk.ts";
import { Wal } from "./wal.ts";
import { Model, open, payload, seededRandom, turns } from "./wal-harness.fixture.ts";

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await turns(1);
}

test("a scrub finds no damage in an intact log, while records are appended and files are deleted", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const [random, model] = [seededRandom(seed), new Model()];
    const { wal } = await open(new SimulatedDisk(), model);
    const scrubs: Promise<readonly string[]>[] = [];
    for (let count = 0; count < 80; count++) {
      const group = 1 + (count % 2);
      model.append(wal, group, Math.floor(random() * 300));
      if (random() < 0.15) wal.checkpoint(group, [...model.checkpoint(group, false)]);
      if (random() < 0.5) wal.flush();
      if (count % 8 === 0) scrubs.push(wal.scrub(() => turns(5)));
      await turns(Math.floor(random() * 4));
    }
    assert.deepEqual((await Promise.all(scrubs)).flat(), [], `seed ${seed}`);
    await wal.close();
  }
});

for (const [kind, offset] of [
  ["checkpoint", 100],
  ["segment", 5],
  ["segment", 100],
] as const) {
  test(`a scrub finds damage at byte ${offset} of a ${kind}, which a new segment and a checkpoint replace`, async (t) => {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-scrub-"));
    const options = { directory, disk: unsyncedDisk, onDurable() {}, onFailure: assert.ifError };
    const wal = await Wal.open(options, () => {});
    t.after(() => wal.close().then(() => fs.rmSync(directory, { recursive: true })));
    wal.append(1, payload(1, 200));
    wal.checkpoint(1, [payload(2, 200)]);
    await until(() => wal.statistics.checkpoints === 1);
    wal.append(1, payload(3, 200));
    wal.flush();
    await until(() => wal.pendingBytes === 0);
    const file = path.join(
      directory,
      fs.readdirSync(directory).find((name) => name.startsWith(kind))!,
    );
    const descriptor = fs.openSync(file, "r+");
    fs.writeSync(descriptor, "damage", offset);
    fs.closeSync(descriptor);
    const scrub = () => wal.scrub(async () => {});
    assert.deepEqual(await scrub(), [file]);

    await wal.beginSegment();
    wal.checkpoint(1, [payload(4, 200)]);
    await until(() => !fs.existsSync(file));
    assert.deepEqual(await scrub(), []);
    await wal.close();
    const recovered: Uint8Array[] = [];
    await (await Wal.open(options, (_group, record) => void recovered.push(record.slice()))).close();
    assert.deepEqual(recovered, [payload(4, 200)]);
  });
}

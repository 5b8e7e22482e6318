import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { ADMISSION_FILES, AdmissionFile } from "./admission-file.ts";

const EVENTS = { onDurable: () => {}, onError: assert.ifError };

async function store(dataDir: string, text: string, isVolatile = false): Promise<void> {
  const file = new AdmissionFile(dataDir, { ...EVENTS, isVolatile });
  file.append(0, Buffer.from(text));
  await file.close();
}

function stored(dataDir: string): string | undefined {
  const { stored: record } = new AdmissionFile(dataDir, EVENTS);
  return record && Buffer.from(record).toString();
}

for (const name of ADMISSION_FILES) {
  test(`the latest persistent state survives a torn, damaged or lost write of ${name}, and the next write repairs that file`, async (t) => {
    const dataDir = temporaryDirectory(t);
    const file = path.join(dataDir, name);
    await store(dataDir, "the old state");
    const old = fs.readFileSync(file);
    await store(dataDir, "the new state");
    const whole = fs.readFileSync(file);
    for (let at = 0; at < whole.length; at++) {
      const torn = Buffer.concat([whole.subarray(0, at), old.subarray(at)]);
      const flipped = whole.map((byte, index) => (index === at ? byte ^ 0x80 : byte));
      for (const content of [whole.subarray(0, at), torn, flipped]) {
        fs.rmSync(file);
        fs.writeFileSync(file, content);
        assert.equal(stored(dataDir), "the new state");
      }
    }
    await store(dataDir, "the next state");
    for (const other of ADMISSION_FILES) if (other !== name) fs.rmSync(path.join(dataDir, other));
    assert.equal(stored(dataDir), "the next state");
  });
}

test("a volatile persistent state leaves the directory as it is", async (t) => {
  const dataDir = temporaryDirectory(t);
  await store(dataDir, "a state", true);
  assert.deepEqual(fs.readdirSync(dataDir), []);
});

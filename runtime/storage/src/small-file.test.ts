import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { copiesOf, repairSmallFile, type ParseFields, readSmallFile, writeSmallFile } from "./small-file.ts";

const FIELDS = { names: ["a", "b"] };
const parse: ParseFields<object> = ({ names }) => (Array.isArray(names) ? { names } : undefined);

function written(t: TestContext): string {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-"));
  t.after(() => fs.rmSync(root, { recursive: true }));
  writeSmallFile(path.join(root, "small.json"), FIELDS);
  return path.join(root, "small.json");
}

test("no wrong bit and no truncation of one copy changes what is read, and a repair restores that copy", (t) => {
  const file = written(t);
  const intact = fs.readFileSync(file);
  for (const copy of copiesOf(file)) {
    for (let bit = 0; bit < 8 * intact.length; bit++) {
      const flipped = intact.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit % 8)) : byte));
      fs.writeFileSync(copy, flipped, { flag: "r+" });
      assert.deepEqual(readSmallFile(file, parse), FIELDS);
    }
    for (const length of [20, 0]) {
      fs.truncateSync(copy, length);
      assert.deepEqual(readSmallFile(file, parse), FIELDS);
    }
    assert.deepEqual(repairSmallFile(file, parse), [copy]);
    assert.deepEqual(fs.readFileSync(copy), intact);
  }
});

test("an operator can edit a file by leaving out its checksum, and can delete it", (t) => {
  const file = written(t);
  fs.writeFileSync(file, '{ "names": ["a"] }');
  assert.deepEqual(repairSmallFile(file, parse), []);
  fs.truncateSync(file);
  assert.deepEqual(readSmallFile(file, parse), { names: ["a"] });
  fs.rmSync(file);
  assert.deepEqual([repairSmallFile(file, parse), readSmallFile(file, parse)], [[], undefined]);
});

test("a file without an intact copy is reported, and stays as it is", (t) => {
  const file = written(t);
  for (const copy of copiesOf(file)) fs.truncateSync(copy, 20);
  assert.deepEqual([repairSmallFile(file, parse), readSmallFile(file, parse)], [[], "damaged"]);
});

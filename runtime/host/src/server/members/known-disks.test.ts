import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import { HostError } from "../../core/errors.ts";
import { RecordedDisks } from "./known-disks.ts";

test("disks are remembered, and a damaged file stops only the node that owns it", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-disks-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, "members.json");
  const seen = { directory: "ab12", starts: 3, start: "cd34", position: 5 };
  const book = new RecordedDisks(directory);
  book.set("n2", seen);
  assert.deepEqual(new RecordedDisks(directory).get("n2"), seen);
  book.advance("n2", 9);
  book.advance("n2", 8);
  await book.save();
  assert.deepEqual(new RecordedDisks(directory).get("n2"), { ...seen, position: 9 });
  const text = readFileSync(file, "utf8");
  writeFileSync(file, text.replace("ab12", "ab13"));
  assert.throws(() => new RecordedDisks(directory), HostError);
  // A file without a checksum counts as damaged.
  writeFileSync(file, '{ "n2": "ab12" }');
  assert.throws(() => new RecordedDisks(directory), HostError);
});

test("a save that is overtaken by another start of a member does not take that back", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "quorate-disks-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const book = new RecordedDisks(directory);
  const seen = { directory: "ab12", starts: 3, start: "cd34", position: 5 };
  book.set("n2", seen);
  book.advance("n2", 6);
  const saving = book.save();
  book.set("n2", { ...seen, starts: 4, start: "ef56" });
  await saving;
  assert.equal(new RecordedDisks(directory).get("n2")?.starts, 4);
});

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { replaceFile } from "./replace-file.ts";

test("a replaced file keeps its permissions, also after an interrupted attempt", (t) => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-replace-"));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const file = path.join(directory, "keys");
  replaceFile(file, "old", 0o600);
  fs.writeFileSync(`${file}.tmp`, "interrupted", { mode: 0o644 });
  replaceFile(file, "new");
  assert.equal(fs.readFileSync(file, "utf8"), "new");
  if (process.platform !== "win32") assert.equal(fs.statSync(file).mode & 0o777, 0o600);
  assert.deepEqual(fs.readdirSync(directory), ["keys"]);
});

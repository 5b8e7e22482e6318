import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { decodeText, readTextFile } from "./text-file.ts";

test("a text loses its byte order mark, and nothing else", () => {
  assert.equal(decodeText(Buffer.from("\uFEFFcafé \uFEFF\r\n"), "standard input"), "café \uFEFF\r\n");
});

test("a file in Windows-1252 or UTF-16, or one that ends within a character, is refused by name", () => {
  using directory = fs.mkdtempDisposableSync(path.join(os.tmpdir(), "quorate-text-"));
  const file = path.join(directory.path, "notes.txt");
  const cut = Buffer.from("café").subarray(0, -1);
  for (const bytes of [Buffer.from("café\n", "latin1"), Buffer.from("\uFEFFcafe", "utf16le"), cut]) {
    fs.writeFileSync(file, bytes);
    assert.throws(() => readTextFile(file), { code: "EILSEQ", message: /notes\.txt is not UTF-8 text; save it/ });
  }
});

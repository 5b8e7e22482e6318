import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";

import { crcOf } from "./short-crc.ts";

test("the checksum of a string equals zlib's at every length, in both encodings", () => {
  const bytes = Buffer.from(Array.from({ length: 300 }, (_, i) => i * 37));
  for (let length = 0; length <= bytes.length; length++) {
    const binary = bytes.toString("latin1", 0, length);
    assert.equal(crcOf(binary, "latin1"), crc32(bytes.subarray(0, length)));
    for (const text of [binary, "/a".repeat(length), `${"x".repeat(length)}€`]) {
      assert.equal(crcOf(text, "utf8"), crc32(text));
    }
  }
});

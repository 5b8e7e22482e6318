import assert from "node:assert/strict";
import { test } from "node:test";

import { Writer } from "@quorate/kernel";

import { writeRevision } from "./backend-pairs.ts";

test("a revision is written as eight big-endian bytes, also above 32 bits", () => {
  for (const revision of [1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 1e12 + 7, Number.MAX_SAFE_INTEGER]) {
    const expected = Buffer.alloc(17, "_");
    expected.writeBigUInt64BE(BigInt(revision), 0);
    expected.writeBigUInt64BE(300n, 9);
    const writer = new Writer();
    writeRevision(writer, revision, 300);
    assert.deepEqual(Buffer.from(writer.view()), expected);
  }
});

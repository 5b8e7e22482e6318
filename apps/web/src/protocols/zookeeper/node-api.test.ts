import assert from "node:assert/strict";
import { test } from "node:test";
import zlib from "node:zlib";

import { Buffer as Supplied, crc32 } from "./node-api.ts";

const TEXTS = ["", "/lock/a-0000000001", "\uFEFFgrün €", "\0\x80\xff"];

test("checksums are those of zlib", () => {
  for (const text of TEXTS) {
    assert.equal(crc32(text), zlib.crc32(text));
    assert.equal(crc32(Buffer.from(text, "latin1")), zlib.crc32(Buffer.from(text, "latin1")));
  }
});

test("bytes and texts are those of Node's Buffer", () => {
  for (const encoding of ["utf8", "latin1"] as const) {
    for (const text of TEXTS) {
      const [supplied, real] = [Supplied, Buffer].map((api) => {
        const bytes = api.allocUnsafeSlow(30).fill(0);
        bytes.writeInt32BE(-2, 0);
        const written = bytes.write(text, 4, encoding);
        bytes.copy(bytes, 26, 2, 6);
        return [written, [...bytes], bytes.readUInt32BE(), api.from(text, encoding).toString(encoding)];
      });
      assert.deepEqual(supplied, real);
    }
  }
});

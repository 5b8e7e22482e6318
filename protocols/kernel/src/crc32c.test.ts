import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { crc32c } from "./crc32c.ts";

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

test("the check values of RFC 3720 and the CRC catalogue are correct", () => {
  assert.equal(crc32c(ascii("123456789")), 0xe3069283);
  assert.equal(crc32c(new Uint8Array(32)), 0x8a9136aa);
  assert.equal(crc32c(new Uint8Array(32).fill(0xff)), 0x62a8ab43);
  assert.equal(crc32c(Uint8Array.from({ length: 32 }, (_, i) => i)), 0x46dd794e);
});

test("the checksum of a text in parts equals that of the whole text", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300, size: "max" }), fc.nat(300), (bytes, cut) => {
      const at = Math.min(cut, bytes.length);
      assert.equal(crc32c(bytes, at, bytes.length, crc32c(bytes, 0, at)), crc32c(bytes));
    }),
  );
});

test("long input in the middle of a buffer has the same checksum as its bytes one by one", () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, i) => i * i + 7 * i).subarray(3);
  for (let end = 900; end < 910; end++) {
    let expected = 0;
    for (let at = 5; at < end; at++) expected = crc32c(bytes, at, at + 1, expected);
    assert.equal(crc32c(bytes, 5, end), expected);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { transferChecksum } from "./transfer-checksum.ts";

function checksumOf(...pieces: readonly Uint8Array[]): number {
  return pieces.reduce((before, piece) => transferChecksum(piece, before), 0);
}

test("each flipped bit of an earlier piece changes the checksum of a transfer", () => {
  // The piece has two 16-byte stripes and a remainder, and starts at an odd offset of its buffer.
  const piece = Uint8Array.from({ length: 40 }, (_, at) => at).subarray(1);
  const last = new Uint8Array(16);
  const intact = checksumOf(piece, last);
  for (let bit = 0; bit < 8 * piece.length; bit++) {
    const damaged = piece.slice();
    damaged[bit >> 3]! ^= 1 << (bit & 7);
    assert.notEqual(checksumOf(damaged, last), intact, `bit ${bit}`);
  }
});

test("missing, repeated and exchanged pieces change the checksum, even if they hold only zeros", () => {
  const [short, long] = [new Uint8Array(16), new Uint8Array(32)];
  const transfers = [[short], [long], [short, short], [short, long], [long, short]];
  const checksums = new Set(transfers.map((pieces) => checksumOf(...pieces)));
  assert.equal(checksums.size, transfers.length);
});

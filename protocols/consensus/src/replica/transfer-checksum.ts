/**
 * The checksum by which the receiver of a snapshot verifies that it has put together exactly the sender's pieces.
 *
 * It is not the CRC-32C that our files use, because a CRC in JavaScript takes about a second for each gigabyte, and
 * both ends of a transfer compute the checksum over every value. This one takes less than a third of that. It uses the
 * round function of xxHash32 (Collet 2012) on four independent lanes. A round is reversible, so a change within one
 * word always changes the result.
 */

const LANES = 4;
const WORD_BYTES = 4;
const STRIPE_BYTES = LANES * WORD_BYTES;

/**
 * Returns the checksum of a transfer after one more piece, as an unsigned 32-bit integer.
 * @param before - The checksum of the earlier pieces, or 0 for the first piece.
 */
export function transferChecksum(piece: Uint8Array, before: number): number {
  const words = new DataView(piece.buffer, piece.byteOffset, piece.length);
  let a = before | 0;
  let b = piece.length;
  let c = 1;
  let d = 2;
  let at = 0;
  for (const last = piece.length - STRIPE_BYTES; at <= last; at += STRIPE_BYTES) {
    a = round(a, words.getInt32(at, true));
    b = round(b, words.getInt32(at + WORD_BYTES, true));
    c = round(c, words.getInt32(at + 2 * WORD_BYTES, true));
    d = round(d, words.getInt32(at + 3 * WORD_BYTES, true));
  }
  let checksum = round(round(round(a, b), c), d);
  for (; at < piece.length; at++) checksum = round(checksum, piece[at]!);
  return checksum >>> 0;
}

function round(lane: number, word: number): number {
  const sum = (lane + Math.imul(word, 0x85ebca77)) | 0;
  return Math.imul((sum << 13) | (sum >>> 19), 0x9e3779b1);
}

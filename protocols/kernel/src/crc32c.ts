/**
 * CRC-32C (Castagnoli, polynomial 0x1EDC6F41 reflected): the checksum of records, checkpoints and
 * etcd's HashKV. Uses slicing-by-8: eight independent table look-ups for eight bytes.
 *
 * Servers use this code too, because Bun 1.5 and Deno 2.9 lack Node's `zlib.crc32c`.
 */

const SLICES = 8;
/** Inputs up to this size are processed byte by byte, because creating a `DataView` would cost more than it saves. */
const MIN_SLICED_BYTES = 64;
const TABLE: Int32Array = new Int32Array(256 * SLICES);
for (let byte = 0; byte < 256; byte++) {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  TABLE[byte] = crc;
}
for (let slice = 1; slice < SLICES; slice++) {
  for (let byte = 0; byte < 256; byte++) {
    const previous = TABLE[(slice - 1) * 256 + byte]!;
    TABLE[slice * 256 + byte] = (previous >>> 8) ^ TABLE[previous & 0xff]!;
  }
}

/**
 * The checksum of `bytes[start, end)`, as an unsigned 32-bit integer.
 *
 * @param before - The checksum of the preceding bytes.
 */
export function crc32c(bytes: Uint8Array, start: number = 0, end: number = bytes.length, before: number = 0): number {
  let crc = ~before;
  let at = start;
  const table = TABLE;
  if (end - start > MIN_SLICED_BYTES) {
    const words = new DataView(bytes.buffer, bytes.byteOffset, end);
    for (const last = end - 7; at < last; at += 8) {
      const low = crc ^ words.getInt32(at, true);
      const high = words.getInt32(at + 4, true);
      crc =
        table[0x700 | (low & 0xff)]! ^
        table[0x600 | ((low >>> 8) & 0xff)]! ^
        table[0x500 | ((low >>> 16) & 0xff)]! ^
        table[0x400 | (low >>> 24)]! ^
        table[0x300 | (high & 0xff)]! ^
        table[0x200 | ((high >>> 8) & 0xff)]! ^
        table[0x100 | ((high >>> 16) & 0xff)]! ^
        table[high >>> 24]!;
    }
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ table[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

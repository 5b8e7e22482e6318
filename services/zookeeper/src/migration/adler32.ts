/** Adler-32 (RFC 1950, section 8.2), the checksum of ZooKeeper's files. */

const MODULUS = 65_521;
/** Number of bytes after which the sums are reduced, so that they stay below 2^53. */
const STRIDE = 4096;

/** The initial value: the checksum of empty input. */
export const ADLER_START = 1;

/** @param before - The checksum of the bytes before these. */
export function adler32(bytes: Uint8Array, before: number = ADLER_START): number {
  let [low, high] = [before % 65_536, Math.floor(before / 65_536)];
  for (let from = 0; from < bytes.length; from += STRIDE) {
    const to = Math.min(bytes.length, from + STRIDE);
    for (let at = from; at < to; at++) {
      low += bytes[at]!;
      high += low;
    }
    low %= MODULUS;
    high %= MODULUS;
  }
  return high * 65_536 + low;
}

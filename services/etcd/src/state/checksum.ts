/**
 * The hash functions behind the store's digest, which give the same result on all replicas. Their results are stored in
 * snapshots, so the functions must never change.
 */

/** A 32-bit hash of a string. */
export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return hash | 0;
}

/** Adds a number below 2^53 to a 32-bit hash. */
export function mix(previous: number, value: number): number {
  let hash = Math.imul(previous ^ (value | 0), 0x85ebca6b) ^ ((value / 0x1_0000_0000) | 0);
  hash = Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35);
  return hash ^ (hash >>> 13);
}

/**
 * Short values are copied to this block to be read as words, which costs less than creating a `DataView` for each
 * value.
 */
const BLOCK_BYTES = 4096;
const block = new Uint8Array(BLOCK_BYTES);
const blockWords = new DataView(block.buffer);

/** A 32-bit hash of bytes. Not a standard checksum, but twice as fast as one. */
export function hashBytes(bytes: Uint8Array): number {
  const { length } = bytes;
  const isShort = length <= BLOCK_BYTES;
  if (isShort) block.set(bytes);
  const words = isShort ? blockWords : new DataView(bytes.buffer, bytes.byteOffset, length);
  // Two independent lanes, so that multiplications run in parallel.
  let even = length;
  let odd = 0x27d4eb2f;
  let at = 0;
  for (const last = length - 7; at < last; at += 8) {
    even = Math.imul(even ^ words.getInt32(at, true), 0x9e3779b1);
    odd = Math.imul(odd ^ words.getInt32(at + 4, true), 0x85ebca6b);
    even ^= even >>> 15;
    odd ^= odd >>> 13;
  }
  for (; at < length; at++) even = Math.imul(even ^ bytes[at]!, 0x01000193);
  return even ^ Math.imul(odd, 0xc2b2ae35);
}

/** Mutations of the bytes that a correct client sends. */

import type { Random } from "../../../protocols/kernel/dist/index.js";

/** The chunks that a client writes to one connection. */
export type Session = readonly Uint8Array[];

const EXTREMES = [0x00, 0x01, 0x7f, 0x80, 0xff];

/**
 * Damages, omits, repeats and reorders some chunks. The first ones, which contain the handshake, mostly stay intact.
 */
export function damaged(random: Random, session: Session): Session {
  const from = random.chance(3, 4) ? Math.min(1, session.length - 1) : 0;
  const chunks = [...session];
  for (let left = 1 + random.below(4); left > 0; left--) {
    const at = from + random.below(Math.max(1, chunks.length - from));
    const chunk = chunks[at] ?? new Uint8Array(0);
    if (random.chance(1, 10)) chunks.splice(at, 1);
    else if (random.chance(1, 8)) chunks.splice(at, 0, chunk);
    else chunks[at] = damagedChunk(random, chunk);
  }
  return chunks;
}

export function damagedChunk(random: Random, chunk: Uint8Array): Uint8Array {
  if (random.chance(1, 20)) return randomBytes(random, random.below(5_000));
  const bytes = Buffer.from(chunk);
  for (let left = 1 + random.below(6); left > 0 && bytes.length > 0; left--) {
    const at = random.below(bytes.length);
    bytes[at] = random.chance(1, 2) ? random.below(256) : EXTREMES[random.below(EXTREMES.length)]!;
    // Sometimes overwrite four bytes at once, because length and count fields are often that wide.
    if (random.chance(1, 4) && at + 4 <= bytes.length) bytes.writeUInt32BE(random.next() >>> random.below(32), at);
  }
  if (random.chance(1, 6)) return bytes.subarray(0, random.below(bytes.length + 1));
  return random.chance(1, 10) ? Buffer.concat([bytes, randomBytes(random, random.below(100))]) : bytes;
}

function randomBytes(random: Random, length: number): Uint8Array {
  return Uint8Array.from({ length }, () => random.below(256));
}

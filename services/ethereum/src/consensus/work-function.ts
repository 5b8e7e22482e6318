/** The proof-of-work function: double SHA-256, as in Bitcoin, over a header's hash and a nonce. */

import { createHash } from "node:crypto";

import type { Difficulty } from "@quorate/blockchain";

/**
 * The difficulty settings, except the block period. The easiest block takes about 130,000 attempts, which is less than
 * a second on one core.
 */
export const DIFFICULTY: Omit<Difficulty, "blockMs"> = { periodBlocks: 20, limitBits: 0x1f_00_80_00 };

const NONCE_BYTES = 8;

export function workOf(header: string, nonce: number): bigint {
  return BigInt(`0x${Buffer.from(digestOf(inputOf(header), nonce)).toString("hex")}`);
}

/** Builds the buffer to be hashed: the header's hash, followed by room for the nonce. */
export function inputOf(header: string): Buffer {
  return Buffer.concat([Buffer.from(header.slice(2), "hex"), Buffer.alloc(NONCE_BYTES)]);
}

/** Writes the nonce into `input`, in place, and returns its double SHA-256. */
export function digestOf(input: Buffer, nonce: number): Buffer {
  input.writeDoubleBE(nonce, input.length - NONCE_BYTES);
  const inner = createHash("sha256").update(input).digest();
  return createHash("sha256").update(inner).digest();
}

/** Targets and work as in Bitcoin. A block is valid if its hash, as a number, is at most the target. */

/** Returns the work of a block: the expected number of attempts to find a hash that meets the target. */
export function workOf(target: bigint): bigint {
  return 2n ** 256n / (target + 1n);
}

/**
 * Decodes a target from Bitcoin's compact form `bits`. The first byte is an exponent to base 256, and the rest is a
 * signed mantissa. Returns undefined if the result is 0, negative, or longer than 256 bits.
 */
export function targetOf(bits: number): bigint | undefined {
  const exponent = Math.floor(bits / 0x1_00_00_00);
  const mantissa = BigInt(bits % 0x80_00_00);
  const isNegative = bits % 0x1_00_00_00 >= 0x80_00_00;
  const target = exponent <= 3 ? mantissa >> BigInt(8 * (3 - exponent)) : mantissa << BigInt(8 * (exponent - 3));
  return isNegative || target === 0n || target >= 2n ** 256n ? undefined : target;
}

/** Converts a target to the compact form `bits`, rounding down. */
export function bitsOf(target: bigint): number {
  let exponent = Math.ceil(target.toString(2).length / 8);
  let mantissa = exponent <= 3 ? target << BigInt(8 * (3 - exponent)) : target >> BigInt(8 * (exponent - 3));
  // The mantissa's highest bit is the sign bit, so shift the mantissa if that bit would be set.
  if (mantissa >= 0x80_00_00n) {
    mantissa >>= 8n;
    exponent++;
  }
  return exponent * 0x1_00_00_00 + Number(mantissa);
}

/** How often the target changes, and its highest value. The same on every node. */
export interface Difficulty {
  /** Intended time between two blocks. It must be a multiple of 1000, because timestamps count seconds. */
  readonly blockMs: number;
  /** The target is adjusted after so many blocks. */
  readonly periodBlocks: number;
  /** The highest target, in compact form. */
  readonly limitBits: number;
}

export const BITCOIN: Difficulty = { blockMs: 600_000, periodBlocks: 2_016, limitBits: 0x1d00ffff };

/**
 * Computes the target for the next difficulty period, so that it takes the intended time. The target changes by at most
 * a factor of 4.
 * @param tookS - Seconds from the period's first block to its last. As in Bitcoin, that spans one interval fewer than
 *   the period has blocks.
 */
export function retarget(bits: number, tookS: number, difficulty: Difficulty): number {
  const { blockMs, periodBlocks, limitBits } = difficulty;
  const intendedS = (blockMs / 1000) * periodBlocks;
  const countedS = Math.min(Math.max(tookS, Math.floor(intendedS / 4)), intendedS * 4);
  const target = (targetOf(bits)! * BigInt(countedS)) / BigInt(intendedS);
  const limit = targetOf(limitBits)!;
  return bitsOf(target > limit ? limit : target > 0n ? target : 1n);
}

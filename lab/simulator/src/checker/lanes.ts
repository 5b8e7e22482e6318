/**
 * Computes the fingerprint of a state as two 32-bit halves (lanes). A state is a list of integers. Each pair of an
 * index and the integer there has a pseudo-random value, and the fingerprint is the sum of these values (Zobrist 1970).
 * A step changes few integers, so a few additions update the fingerprint. A sum also suits messages whose order does
 * not matter.
 */

/**
 * A state's fingerprint normally depends on the index at which each integer is stored. To make the order of messages
 * irrelevant, all messages are hashed with this one index. It is higher than any real index.
 */
export const IN_FLIGHT: number = 1 << 20;

export function lowLane(place: number, value: number): number {
  let h = Math.imul(value + 0x3c6ef372, 0x9e3779b1) ^ Math.imul(place + 1, 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 16), 0x7feb352d);
  h = Math.imul(h ^ (h >>> 15), 0x846ca68b);
  return h ^ (h >>> 16);
}

export function highLane(place: number, value: number): number {
  let h = Math.imul(value + 0x1b873593, 0xc2b2ae3d) ^ Math.imul(place + 7, 0x27d4eb2f);
  h = Math.imul(h ^ (h >>> 15), 0x2c1b3c6d);
  h = Math.imul(h ^ (h >>> 12), 0x297a2d39);
  return h ^ (h >>> 15);
}

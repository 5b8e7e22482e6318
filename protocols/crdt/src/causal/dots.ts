/**
 * The in-memory form of dots. Each dot is packed into one number, so that a set of dots is an array of numbers. For
 * this, a replica assigns each actor a small index when it first sees the actor. These indexes are local to the
 * replica.
 */

/** A dot packed into one number: `counter * INDEXES + index`, where `index` stands for the actor. */
export type PackedDot = number;

/** The exclusive limit of actor indexes, and so the number of actors that a replica can know. */
export const INDEXES = 0x1_0000;

/** Highest counter: an actor can perform 2^37 operations. */
export const MAX_COUNTER = 0x1f_ffff_ffff;

export function pack(index: number, counter: number): PackedDot {
  return counter * INDEXES + index;
}

export function indexOf(dot: PackedDot): number {
  return dot % INDEXES;
}

export function counterOf(dot: PackedDot): number {
  return Math.floor(dot / INDEXES);
}

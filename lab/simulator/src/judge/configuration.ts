/**
 * A node of the linearizability search (a "configuration"): a position in the history, the object's state, and the
 * pending operations that have already taken effect.
 */

import type { Item } from "./timeline.ts";

export interface Configuration<Op> {
  /** Position in the history. All events before it have been processed. */
  position: number;
  state: number;
  /**
   * The model may give names to its states, and each name has an id. This is the id for the current state, or a
   * negative number if the state has no name.
   */
  readonly name: number;
  /**
   * A bit set that marks which pending operations have already taken effect. The array holds the bits of writes first,
   * then those of reads.
   */
  readonly done: number[];
  /**
   * Some operations have an unknown outcome, and the search may assume that they took effect. This counts how many it
   * has assumed so far, with one counter for each distinct effect.
   */
  readonly used: Counts;
  /** True if the last operation in the order has an unknown outcome, and no read has seen its effect yet. */
  idle: boolean;
  /** Number of operations that have taken effect so far. */
  length: number;
  readonly parent: Configuration<Op> | undefined;
  /** The operations that the search has linearized on the way from the previous search state to this one, in order. */
  readonly happened: Item<Op>[];
  /** The next entry in the same bucket of the hash table of visited configurations. */
  next: Configuration<Op> | undefined;
}

export function isDone<Op>(configuration: Configuration<Op>, item: Item<Op>): boolean {
  return item.word >= 0 && (configuration.done[item.word]! & item.bit) !== 0;
}

/** Returns the indices of all operations that have taken effect, in the order in which they did. */
export function orderOf<Op>(configuration: Configuration<Op>): readonly number[] {
  const order: number[] = [];
  for (let at: Configuration<Op> | undefined = configuration; at !== undefined; at = at.parent) {
    for (let i = at.happened.length - 1; i >= 0; i--) order.push(at.happened[i]!.index);
  }
  return order.toReversed();
}

/**
 * The search states (configurations) that have been visited. A new one is also rejected if a visited one dominates it,
 * since it could lead nowhere new. A dominates B if all of these hold:
 *
 * - They have the same position, state and linearized writes.
 * - A has linearized every read that B has.
 * - A has used no more operations with an unknown outcome than B.
 */
export class Visited<Op> {
  private readonly writerWords: number;
  private readonly buckets = new Map<number, Configuration<Op>>();

  constructor(writerWords: number) {
    this.writerWords = writerWords;
  }

  /**
   * Records a search state (configuration) as visited. Returns false if an earlier one already covers all its
   * continuations.
   */
  add(configuration: Configuration<Op>): boolean {
    const hash = this.hash(configuration);
    const head = this.buckets.get(hash);
    for (let at = head; at !== undefined; at = at.next) {
      if (this.dominates(at, configuration)) return false;
    }
    configuration.next = head;
    this.buckets.set(hash, configuration);
    return true;
  }

  private hash({ position, state, done }: Configuration<Op>): number {
    let hash = Math.imul(position, 0x85ebca6b) ^ state;
    for (let i = 0; i < this.writerWords; i++) {
      hash = Math.imul(hash ^ (hash >>> 15) ^ done[i]!, 0xc2b2ae35);
    }
    return (hash ^ (hash >>> 15)) & 0x3fffffff;
  }

  private dominates(a: Configuration<Op>, b: Configuration<Op>): boolean {
    if (a.position !== b.position || a.state !== b.state) return false;
    for (let i = 0; i < a.done.length; i++) {
      const [x, y] = [a.done[i]!, b.done[i]!];
      if (i < this.writerWords ? x !== y : (y & ~x) !== 0) return false;
    }
    return isWithin(a.used, b.used);
  }
}

/**
 * Counts how many operations with an unknown outcome the search has linearized, with one counter for each distinct
 * effect. The counters are stored in chunks, so that copies can share the unchanged ones.
 */
export type Counts = readonly (readonly number[])[];

const CHUNK = 32;
const ZEROS: readonly number[] = Array.from({ length: CHUNK }, () => 0);

export function zeroCounts(length: number): Counts {
  return Array.from({ length: Math.ceil(length / CHUNK) }, () => ZEROS);
}

export function countAt(counts: Counts, at: number): number {
  return counts[Math.floor(at / CHUNK)]![at % CHUNK]!;
}

/** Returns the counts with one of them incremented. */
export function counted(counts: Counts, at: number): Counts {
  const chunks = counts.slice();
  const chunk = chunks[Math.floor(at / CHUNK)]!.slice();
  chunk[at % CHUNK]!++;
  chunks[Math.floor(at / CHUNK)] = chunk;
  return chunks;
}

/** Returns whether no count in `a` is higher than the corresponding count in `b`. */
function isWithin(a: Counts, b: Counts): boolean {
  if (a === b) return true;
  for (let i = 0; i < a.length; i++) {
    const [x, y] = [a[i]!, b[i]!];
    if (x === y) continue;
    for (let j = 0; j < CHUNK; j++) if (x[j]! > y[j]!) return false;
  }
  return true;
}

/**
 * The index of the canonical chain's logs, with which a search reads only the blocks that can match.
 *
 * A _term_ is a property that a log can have: its address, or a topic at one position. For each distinct term in a
 * block, the index has one key, which consists of the term and the block's height. So the keys of a term list its
 * blocks in order, and indexing a block needs no read. The block store writes these keys together with the change of
 * the head.
 */

import { setImmediate as otherEvents } from "node:timers/promises";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import type { Store } from "./store.ts";

/** An address or a topic, as hex digits without `0x`. */
export type LogValue = string;

/**
 * The values that a log may have at each position: first its address, and then its topics. An empty set admits any
 * value.
 */
export type LogPattern = readonly ReadonlySet<LogValue>[];

/** The blocks from `first` to `last`, including both. */
export interface HeightRange {
  readonly first: number;
  readonly last: number;
}

/** All keys of the index begin with this. */
export const LOG_KEYS = "l";
/** The term that every log has, for searches that name neither an address nor a topic. */
const ANY = `${LOG_KEYS}*`;
const HEIGHT_DIGITS = 12;
/** A term's heights are read in batches of this size. One batch costs about as much as decoding a small block. */
const BATCH = 64;
/** A search lets the node do other work at least this often, because reads from memory never wait. */
const AT_ONCE_MS = 10;

/** Formats a height so that keys which end in it are sorted by height. */
export function sortable(height: number): string {
  return height.toString(16).padStart(HEIGHT_DIGITS, "0");
}

export function logValue(bytes: Uint8Array): LogValue {
  return bytes.toHex();
}

/** Returns the keys that the index has for a canonical block. */
export function logKeys(block: ExecutedBlock): readonly string[] {
  const terms = new Set<string>();
  for (const [address, topics] of block.receipts.flatMap(({ logs }) => logs)) {
    terms.add(ANY);
    for (const [position, value] of [address, ...topics].entries()) terms.add(termOf(position, logValue(value)));
  }
  const height = sortable(numberOf(block));
  return Array.from(terms, (term) => term + height);
}

/**
 * Yields the heights from `first` to `last` whose blocks have one of the pattern's values at each position. The caller
 * still has to check the logs, because the values may belong to different logs of the block.
 *
 * This is a leapfrog join: each position in turn skips to its first block at or after the current height, until all
 * agree. So the number of steps follows the rarest position, however many blocks the others have.
 * @throws The signal's reason, once it is aborted.
 */
export async function* heightsWith(
  store: Store,
  pattern: LogPattern,
  { first, last }: HeightRange,
  signal?: AbortSignal,
): AsyncGenerator<number, void> {
  const named = pattern.flatMap((values, position) => {
    return values.size === 0 ? [] : [Array.from(values, (value) => termOf(position, value))];
  });
  const positions = (named.length > 0 ? named : [[ANY]]).map((terms) => {
    return terms.map((term) => new Cursor(store, term, last));
  });
  let [height, dueMs] = [first, performance.now() + AT_ONCE_MS];
  while (height <= last) {
    if (performance.now() > dueMs) {
      await otherEvents();
      dueMs = performance.now() + AT_ONCE_MS;
    }
    signal?.throwIfAborted();
    const candidate = height;
    for (const cursors of positions) {
      for (const cursor of cursors) if (cursor.height < height) await cursor.skipTo(height);
      height = Math.min(...cursors.map((cursor) => cursor.height));
      if (height > last) return;
    }
    if (height === candidate) yield height++;
  }
}

function termOf(position: number, value: LogValue): string {
  return `${LOG_KEYS}${position}${value}`;
}

/** Walks through the blocks of one term, up to the height `last`. */
class Cursor {
  /** The block at which the cursor stands. It is -1 before the first move, and Infinity after the term's last block. */
  height = -1;
  private readonly store: Store;
  private readonly term: string;
  private readonly last: number;
  private batch: readonly number[] = [];

  constructor(store: Store, term: string, last: number) {
    this.store = store;
    this.term = term;
    this.last = last;
  }

  /** Moves to the term's first block at or after `height`. */
  async skipTo(height: number): Promise<void> {
    const { store, term, last } = this;
    if ((this.batch.at(-1) ?? -1) < height) {
      const keys = await store.keys({ gte: term + sortable(height), lt: term + sortable(last + 1), limit: BATCH });
      const heights = keys.map((key) => Number.parseInt(key.slice(-HEIGHT_DIGITS), 16));
      this.batch = keys.length < BATCH ? [...heights, Infinity] : heights;
    }
    this.height = this.batch.find((each) => each >= height)!;
  }
}

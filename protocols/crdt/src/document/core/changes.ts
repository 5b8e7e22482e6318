/**
 * Records what the current transaction has changed: the client logs that grew, the deleted ranges, the changed lists
 * and the split items. The record's size depends only on these changes, not on the size of the document or its number
 * of clients.
 *
 * Each log and list is stamped with the number of the last transaction that changed it. So one comparison tells whether
 * an item is new or a list has changed.
 */

import { type Sequence } from "./branch.ts";
import type { ClientLog } from "./client-log.ts";
import { type Value } from "../wire/any.ts";
import type { AttributeMap } from "./attributes.ts";

/** Ranges of clocks for each client, as a flat array of pairs: clock, length, clock, length … */
export type Ranges = Map<ClientLog, number[]>;

/**
 * A run of characters or elements with consecutive clocks from one client. `client` is the client's index in the store,
 * not its id.
 */
export interface Span {
  readonly client: number;
  readonly clock: number;
  readonly length: number;
}

/**
 * A local edit that formatted a range. It has the new attribute values, and the former attributes of each run of text
 * in the range, in document order.
 */
export interface Formatting {
  readonly attributes: { readonly [key: string]: Value };
  readonly runs: { readonly span: Span; readonly former: AttributeMap }[];
}

/** Text that a local edit deleted, with its attributes. */
export interface DeletedText {
  readonly span: Span;
  readonly attributes: AttributeMap;
}

export class Changes {
  /** The number of the current transaction, or of the last one. */
  stamp: number = 0;
  /** Whether this replica has inserted or deleted anything in the transaction. Applied updates do not count. */
  hasInserted: boolean = false;
  private hasDeleted = false;
  /** Whether the transaction has applied any remote update. */
  hasApplied: boolean = false;
  isApplying: boolean = false;
  /**
   * The id ranges that remote updates inserted and deleted. Recorded only if the transaction may also contain local
   * changes, so that the two can be told apart.
   */
  private applied: { readonly inserted: Ranges; readonly deleted: Ranges } | null = null;
  /** The logs of the clients that have inserted content in this transaction. */
  readonly written: ClientLog[] = [];
  /**
   * The logs of the clients whose content was deleted in this transaction. Each log has the deleted ranges in
   * `deletes`.
   */
  readonly deleted: ClientLog[] = [];
  /** The lists that the transaction has changed. */
  readonly sequences: Sequence[] = [];
  /**
   * The ids at which items were split, as pairs of client index and clock. The end of the transaction tries to join the
   * parts again.
   */
  readonly splits: number[] = [];
  /** Deleted units whose content no longer has to be kept for undo, as triples of client index, clock and length. */
  readonly released: number[] = [];
  /** The item numbers of the shared types that remote updates have deleted. */
  readonly erasedTypes: number[] = [];
  /**
   * Content that was deleted earlier and is kept for undo, and that a remote update has now deleted again. See
   * `retention.ts`.
   */
  readonly erasedAgain: Span[] = [];
  /**
   * Whether `formattings` and `deletedTexts` are recorded. Undo managers need them, because ids alone do not tell which
   * attributes a text had.
   */
  isRecording: boolean = false;
  readonly formattings: Formatting[] = [];
  readonly deletedTexts: DeletedText[] = [];

  begin(isRecording: boolean = false): void {
    this.stamp++;
    this.isRecording = isRecording;
    if (this.formattings.length > 0) this.formattings.length = 0;
    if (this.deletedTexts.length > 0) this.deletedTexts.length = 0;
    if (this.released.length > 0) this.released.length = 0;
    if (this.erasedTypes.length > 0) this.erasedTypes.length = 0;
    if (this.erasedAgain.length > 0) this.erasedAgain.length = 0;
    this.hasInserted = false;
    this.hasDeleted = false;
    this.hasApplied = false;
    this.applied = null;
    if (this.written.length > 0) this.written.length = 0;
    if (this.deleted.length > 0) {
      for (const log of this.deleted) log.deletes.length = 0;
      this.deleted.length = 0;
    }
    if (this.sequences.length > 0) this.sequences.length = 0;
    if (this.splits.length > 0) this.splits.length = 0;
  }

  get isEmpty(): boolean {
    return this.written.length === 0 && this.deleted.length === 0;
  }

  /**
   * Marks the following changes as coming from a remote update. Pass `isPart` if the transaction may also contain local
   * changes, so that the remote ones are recorded separately.
   */
  beginApplying(isPart: boolean): void {
    this.isApplying = true;
    this.hasApplied = true;
    if (isPart) this.applied ??= { inserted: new Map(), deleted: new Map() };
  }

  endApplying(): void {
    this.isApplying = false;
  }

  get isLocal(): boolean {
    return this.hasInserted || this.hasDeleted;
  }

  /** Returns the id ranges that this replica inserted in the transaction, leaving out those from remote updates. */
  ownInserted(): Ranges {
    const own: Ranges = new Map();
    for (const log of this.written) {
      const ranges = without([log.before, log.next - log.before], this.applied?.inserted.get(log));
      if (ranges.length > 0) own.set(log, ranges);
    }
    return own;
  }

  /**
   * Returns the id ranges that this replica deleted in the transaction. Call {@link settle} first, because the ranges
   * must be sorted.
   */
  ownDeleted(): Ranges {
    const own: Ranges = new Map();
    for (const log of this.deleted) {
      const ranges = without(log.deletes, this.applied?.deleted.get(log));
      if (ranges.length > 0) own.set(log, ranges);
    }
    return own;
  }

  /** Records that `units` are being added to a client's log. Call this before `log.next` increases. */
  wrote(log: ClientLog, units: number): void {
    if (!this.isApplying) this.hasInserted = true;
    else if (this.applied !== null) addRange(this.applied.inserted, log, log.next, units);
    if (log.stamp === this.stamp) return;
    log.stamp = this.stamp;
    log.before = log.next;
    this.written.push(log);
  }

  /** Records a deletion. Adjacent ranges are joined. */
  erased(log: ClientLog, clock: number, length: number): void {
    const { deletes } = log;
    if (!this.isApplying) this.hasDeleted = true;
    else if (this.applied !== null) addRange(this.applied.deleted, log, clock, length);
    if (log.deleteStamp !== this.stamp) {
      log.deleteStamp = this.stamp;
      this.deleted.push(log);
      deletes.push(clock, length);
      return;
    }
    const last = deletes.length - 2;
    if (clock === deletes[last]! + deletes[last + 1]!) deletes[last + 1]! += length;
    else if (clock + length === deletes[last]) {
      deletes[last] = clock;
      deletes[last + 1]! += length;
    } else deletes.push(clock, length);
  }

  touched(sequence: Sequence): void {
    if (sequence.stamp === this.stamp) return;
    sequence.stamp = this.stamp;
    this.sequences.push(sequence);
  }

  /** Returns the first clock of a client's content that is new in this transaction. */
  firstNew(log: ClientLog): number {
    return log.stamp === this.stamp ? log.before : log.next;
  }

  /** Whether this transaction deleted the unit. The ranges must be sorted: see {@link sortRanges}. */
  hasErased(log: ClientLog, clock: number): boolean {
    return log.deleteStamp === this.stamp && contains(log.deletes, clock);
  }

  /** Sorts the deletions of every log and joins adjacent ranges. */
  settle(): void {
    for (const { deletes } of this.deleted) if (deletes.length > 2) sortRanges(deletes);
  }
}

/**
 * Adds a range, and merges it with the last one if it follows directly. The ranges may end up unsorted, so sort them
 * before searching.
 */
export function addRange(ranges: Ranges, log: ClientLog, clock: number, length: number): void {
  const known = ranges.get(log);
  if (known === undefined) {
    ranges.set(log, [clock, length]);
    return;
  }
  const last = known.length - 2;
  if (clock === known[last]! + known[last + 1]!) known[last + 1]! += length;
  else known.push(clock, length);
}

/** The parts of sorted `ranges` that are not in `removed`. */
export function without(ranges: readonly number[], removed: number[] = []): number[] {
  if (removed.length === 0) return ranges.slice();
  sortRanges(removed);
  const rest: number[] = [];
  let at = 0;
  for (let i = 0; i < ranges.length; i += 2) {
    let start = ranges[i]!;
    const end = start + ranges[i + 1]!;
    while (at < removed.length && removed[at]! + removed[at + 1]! <= start) at += 2;
    for (let j = at; j < removed.length && removed[j]! < end; j += 2) {
      if (removed[j]! > start) rest.push(start, removed[j]! - start);
      start = removed[j]! + removed[j + 1]!;
    }
    if (start < end) rest.push(start, end - start);
  }
  return rest;
}

/** Whether one of the sorted ranges (clock, length, …) contains `length` units from `clock` on. */
export function contains(ranges: readonly number[], clock: number, length: number = 1): boolean {
  let low = 0;
  let high = ranges.length >> 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (ranges[2 * middle]! + ranges[2 * middle + 1]! <= clock) low = middle + 1;
    else high = middle;
  }
  if (2 * low >= ranges.length || ranges[2 * low]! > clock) return false;
  return ranges[2 * low]! + ranges[2 * low + 1]! >= clock + length;
}

/**
 * Maximum number of ranges that `reorder` can sort. It packs a 31-bit clock and a 22-bit range index into the 53 bits
 * of one number.
 */
const MAX_RANGES = 2 ** 22;

/** Sorts ranges (clock, length, …) in place and joins those that touch or overlap. */
export function sortRanges(ranges: number[]): void {
  const count = ranges.length >> 1;
  let sorted = true;
  for (let i = 2; sorted && i < ranges.length; i += 2) {
    sorted = ranges[i]! > ranges[i - 2]! + ranges[i - 1]!;
  }
  if (sorted) return;
  if (count <= MAX_RANGES) reorder(ranges, count);
  else reorderMany(ranges, count);
  let filled = 0;
  for (let i = 0; i < 2 * count; i += 2) {
    const start = ranges[i]!;
    const end = start + ranges[i + 1]!;
    const last = filled - 2;
    if (filled > 0 && ranges[last]! + ranges[last + 1]! >= start) {
      ranges[last + 1] = Math.max(ranges[last + 1]!, end - ranges[last]!);
    } else {
      ranges[filled++] = start;
      ranges[filled++] = end - start;
    }
  }
  ranges.length = filled;
}

/**
 * Sorts ranges by their start. It packs each start and the range's index into one number, because a typed array sorts
 * numbers without a callback.
 */
function reorder(ranges: number[], count: number): void {
  const keys = new Float64Array(count);
  const lengths = new Int32Array(count);
  for (let i = 0; i < count; i++) {
    keys[i] = ranges[2 * i]! * MAX_RANGES + i;
    lengths[i] = ranges[2 * i + 1]!;
  }
  keys.sort();
  for (let i = 0; i < count; i++) {
    ranges[2 * i] = Math.floor(keys[i]! / MAX_RANGES);
    ranges[2 * i + 1] = lengths[keys[i]! % MAX_RANGES]!;
  }
}

function reorderMany(ranges: number[], count: number): void {
  const pairs: [number, number][] = [];
  for (let i = 0; i < count; i++) pairs.push([ranges[2 * i]!, ranges[2 * i + 1]!]);
  pairs.sort((a, b) => a[0] - b[0]);
  for (const [i, [start, length]] of pairs.entries()) {
    ranges[2 * i] = start;
    ranges[2 * i + 1] = length;
  }
}

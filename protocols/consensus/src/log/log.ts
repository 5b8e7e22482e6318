/**
 * The in-memory part of a replicated log (Raft's `log[]`), including the configurations that its entries contain. Log
 * compaction removes the entries up to an index called the *base*.
 *
 * An entry is *lost* if damage to the disk has left only its index and term. A lost entry may be committed, so it keeps
 * its position (raft-R36, zab-B24). An empty no-op stands in for it until another node sends the real entry.
 */

import { invariant } from "@quorate/kernel";

import { ControlEntries } from "./control-entries.ts";
import { type Configuration, type Entry, entryBytes, type Index, type SnapshotMeta, type Term } from "./entry.ts";

/**
 * Maximum bytes of entries in one checkpoint record, unless a single entry is larger. Records are written one at a
 * time, so they are kept small.
 */
export const CHECKPOINT_RECORD_BYTES: number = 256 << 10;

/** Consecutive entries. */
export interface EntryRange {
  /** Index of the first entry. */
  readonly index: Index;
  readonly entries: readonly Entry[];
}

export class Log {
  readonly control: ControlEntries;
  /** Index of the last compacted entry, which precedes the first one in memory. `baseTerm` is its term. */
  private baseIndex: Index = 0;
  private baseTerm: Term = 0;
  /** `entries[i]` has index `baseIndex + 1 + i`. */
  private entries: Entry[] = [];
  private readonly lostIndices: Set<Index> = new Set();
  /** Size of the entries in bytes. */
  bytes = 0;
  /** The last entry that was persisted. */
  persistedIndex: Index = 0;

  /** @param initial - The configuration in force before the first entry. */
  constructor(initial: Configuration) {
    this.control = new ControlEntries(initial);
  }

  get base(): { readonly index: Index; readonly term: Term } {
    return { index: this.baseIndex, term: this.baseTerm };
  }

  get firstIndex(): Index {
    return this.baseIndex + 1;
  }

  get lastIndex(): Index {
    return this.baseIndex + this.entries.length;
  }

  get lastTerm(): Term {
    return this.entries[this.entries.length - 1]?.term ?? this.baseTerm;
  }

  /** Index of the last entry before the first lost one, or `lastIndex` if no entry is lost. */
  get knownIndex(): Index {
    return Math.min(this.lastIndex, this.firstLost - 1);
  }

  /**
   * Returns the term of the entry at `index`, or `undefined` if the entry does not exist yet or is compacted. The term
   * of the last compacted entry is still known.
   */
  termAt(index: Index): Term | undefined {
    if (index === this.baseIndex) return this.baseTerm;
    return this.entries[index - this.baseIndex - 1]?.term;
  }

  /**
   * Whether this log has an entry with this index and term. An entry whose content was lost to disk damage counts, too.
   */
  matches(index: Index, term: Term): boolean {
    return this.termAt(index) === term;
  }

  at(index: Index): Entry {
    const entry = this.entries[index - this.baseIndex - 1];
    // Test the condition first, so that the message string is not built on every call.
    if (entry === undefined) invariant(false, `entry ${index} is in the log`);
    return entry;
  }

  /** Whether a log with this last entry is at least as up-to-date as this one (Raft §5.4.1). */
  isUpToDate(lastIndex: Index, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /** Appends an entry. Returns whether it changes the configuration in force. */
  append(entry: Entry): boolean {
    this.push(entry);
    return this.control.append(this.lastIndex, entry);
  }

  private push(entry: Entry): void {
    invariant(entry.term >= this.lastTerm, "terms never decrease along a log");
    this.entries.push(entry);
    this.bytes += entryBytes(entry);
  }

  /** Appends placeholders for entries whose content was lost to disk damage. Only their terms are known. */
  appendLost(terms: readonly Term[]): void {
    for (const term of terms) {
      this.push({ term, kind: "noop", data: new Uint8Array(0) });
      this.lostIndices.add(this.lastIndex);
    }
  }

  get lost(): ReadonlySet<Index> {
    return this.lostIndices;
  }

  /** Index of the first lost entry, or `Infinity` if no entry is lost. */
  get firstLost(): Index {
    let first = Infinity;
    if (this.lostIndices.size === 0) return first;
    for (const index of this.lostIndices) first = Math.min(first, index);
    return first;
  }

  /**
   * Picks the received entries that can replace entries which this node's disk has lost. The result starts at the first
   * received entry that is lost here, and ends where the two logs stop matching. Returns `undefined` if none of the
   * received entries is lost here.
   */
  lostAmong({ index, entries }: EntryRange): EntryRange | undefined {
    if (this.lostIndices.size === 0) return undefined;
    const same = entries.slice(0, this.countMatching(index, entries));
    const skip = same.findIndex((_, i) => this.lostIndices.has(index + i));
    return skip < 0 ? undefined : { index: index + skip, entries: same.slice(skip) };
  }

  /**
   * Replaces lost entries with their counterparts in `entries`. Returns whether a repaired entry contains a
   * configuration.
   */
  repair({ index: first, entries }: EntryRange): boolean {
    let reconfigured = false;
    for (const [i, entry] of entries.entries()) {
      const index = first + i;
      if (!this.lostIndices.delete(index)) continue;
      const placeholder = this.at(index);
      invariant(placeholder.term === entry.term, "index and term identify an entry");
      this.bytes += entryBytes(entry) - entryBytes(placeholder);
      this.entries[index - this.baseIndex - 1] = entry;
      if (this.control.insert(index, entry)) reconfigured = true;
    }
    return reconfigured;
  }

  /** Drops `index` and everything after it. Returns whether another configuration is in force now. */
  truncateFrom(index: Index): boolean {
    invariant(index > this.baseIndex, "compacted entries are never replaced");
    while (this.lastIndex >= index) this.bytes -= entryBytes(this.entries.pop()!);
    for (const lost of this.lostIndices) if (lost >= index) this.lostIndices.delete(lost);
    this.persistedIndex = Math.min(this.persistedIndex, this.lastIndex);
    return this.control.truncateFrom(index);
  }

  /** Replaces `index` and everything after it. Returns whether another configuration is in force now. */
  replaceFrom(index: Index, entries: readonly Entry[]): boolean {
    invariant(index <= this.lastIndex + 1, "a log has no holes");
    let reconfigured = index <= this.lastIndex && this.truncateFrom(index);
    for (const entry of entries) if (this.append(entry)) reconfigured = true;
    return reconfigured;
  }

  /** Returns the entries appended since the last call, which the caller persists; `undefined` if there are none. */
  takeUnpersisted(): EntryRange | undefined {
    const index = this.persistedIndex + 1;
    if (index > this.lastIndex) return undefined;
    this.persistedIndex = this.lastIndex;
    return { index, entries: this.entries.slice(index - this.baseIndex - 1) };
  }

  /** Marks all entries as persisted, whether the write is complete or in flight. */
  markPersisted(): void {
    this.persistedIndex = this.lastIndex;
  }

  /**
   * Returns the entries from index `from` on, up to `maxBytes` in total. The first entry is returned even if it is
   * larger.
   * @param fresh - A range that the caller has just read. If it equals the result, its array is reused. That saves
   *   copies, because most members need the same entries.
   */
  slice(from: Index, maxBytes: number, fresh?: EntryRange): readonly Entry[] {
    const start = from - this.baseIndex - 1;
    if (start < 0) invariant(false, `entry ${from} has not been compacted away`);
    let end = start;
    let bytes = 0;
    while (end < this.entries.length) {
      bytes += entryBytes(this.entries[end]!);
      if (bytes > maxBytes && end > start) break;
      end++;
    }
    if (fresh?.index === from && fresh.entries.length === end - start) return fresh.entries;
    return this.entries.slice(start, end);
  }

  /** Like {@link slice}, but stops before the next lost entry. The entry at `from` must not be lost. */
  knownFrom(from: Index, maxBytes: number): readonly Entry[] {
    const entries = this.slice(from, maxBytes);
    let end = 1;
    while (end < entries.length && !this.lostIndices.has(from + end)) end++;
    return entries.slice(0, end);
  }

  /** Counts how many of `entries`, which start at index `from`, this log already has. Lost entries count, too. */
  countMatching(from: Index, entries: readonly Entry[]): number {
    let same = 0;
    while (same < entries.length && this.matches(from + same, entries[same]!.term)) same++;
    return same;
  }

  /**
   * Splits the entries from index `from` on into ranges that each fit one checkpoint record. Entries that were lost to
   * disk damage get ranges of their own.
   */
  ranges(from: Index): readonly (EntryRange & { readonly lost: boolean })[] {
    const ranges: (EntryRange & { readonly lost: boolean })[] = [];
    let index = from;
    while (index <= this.lastIndex) {
      const lost = this.lostIndices.has(index);
      let last = index;
      let bytes = entryBytes(this.at(index));
      while (last < this.lastIndex && this.lostIndices.has(last + 1) === lost) {
        bytes += entryBytes(this.at(last + 1));
        if (bytes > CHECKPOINT_RECORD_BYTES) break;
        last++;
      }
      const entries = this.entries.slice(index - this.baseIndex - 1, last - this.baseIndex);
      ranges.push({ index, entries, lost });
      index = last + 1;
    }
    return ranges;
  }

  /** Returns the entries from `first` to `last` inclusive. None of them may be lost. */
  range(first: Index, last: Index): readonly Entry[] {
    invariant(first > this.baseIndex && last <= this.lastIndex, "the range is in the log");
    invariant(last < first || this.firstLost > last, "lost entries are read only after their repair");
    return this.entries.slice(first - this.baseIndex - 1, last - this.baseIndex);
  }

  /** Drops entries up to and including `index`. */
  compact(index: Index): void {
    if (index <= this.baseIndex) return;
    const term = this.termAt(index);
    invariant(term !== undefined, `entry ${index} is in the log to be compacted`);
    for (const entry of this.entries.splice(0, index - this.baseIndex)) {
      this.bytes -= entryBytes(entry);
    }
    this.baseIndex = index;
    this.baseTerm = term;
    for (const lost of this.lostIndices) if (lost <= index) this.lostIndices.delete(lost);
    this.control.compact(index);
  }

  /** Drops all entries, and makes `index` and `term` the new base. */
  reset(index: Index, term: Term): void {
    this.entries = [];
    this.lostIndices.clear();
    this.bytes = 0;
    this.baseIndex = index;
    this.baseTerm = term;
    this.persistedIndex = index;
  }

  /**
   * Continues the log from a snapshot. If the log has the snapshot's last entry, it keeps the later entries. Otherwise
   * it drops all entries.
   */
  restore(meta: SnapshotMeta): void {
    const isPrefix = this.matches(meta.index, meta.term);
    if (!isPrefix) this.reset(meta.index, meta.term);
    this.control.restore(meta, isPrefix);
    // The snapshot replaces the lost entries that it covers.
    let lastLost = 0;
    for (const lost of this.lostIndices) if (lost <= meta.index) lastLost = Math.max(lastLost, lost);
    this.compact(lastLost);
  }

  /**
   * Helps to find the last entry that this log shares with another node's log. The other log has an entry of `term` at
   * index `from`, so none of its earlier entries has a higher term. Returns the highest index up to `from` where this
   * log's term is at most `term`. The search stops at the last compacted entry.
   */
  findConflictByTerm(from: Index, term: Term): Index {
    let index = Math.min(from, this.lastIndex);
    while (index > this.baseIndex && this.termAt(index)! > term) index--;
    return index;
  }
}

/**
 * Returns the index up to which the log can be compacted. A snapshot covers the entries up to `last`, but the newest
 * `keepBytes` of those entries are kept.
 */
export function compactionIndex(log: Pick<Log, "base" | "at">, last: Index, keepBytes: number): Index {
  let index = last;
  let kept = 0;
  while (index > log.base.index) {
    kept += entryBytes(log.at(index));
    if (kept > keepBytes) break;
    index--;
  }
  return index;
}

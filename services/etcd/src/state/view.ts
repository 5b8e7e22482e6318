/**
 * A view shows the keys as they were at one moment: after a revision, or partway through the command that follows it.
 * Later changes do not affect a view, so it can be read in steps, and more than once. If commands are applied in
 * between, the reader also needs a `Pin`.
 */

import type { Work } from "@quorate/consensus";

import { type Binary, endOf } from "../wire/binary.ts";
import type { Keyspace } from "./keyspace.ts";
import { isPut, type LogPosition } from "./log.ts";
import { STEP_KEYS } from "./sort.ts";

/** A range as etcd's requests give it: `rangeEnd` is "" for a single key, and "\0" for a range without an end. */
export interface KeyRange {
  readonly key: Binary;
  readonly rangeEnd: Binary;
}

/** Items in order, with `undefined` wherever the reader should pause. */
export type Stepwise<T> = Iterable<T | undefined>;

/** Number of keys in the first scan of the tree. It is small because most readers need few keys; later scans grow. */
const FIRST_KEYS = 16;

export class View {
  readonly keyspace: Keyspace;
  /** The last complete revision. */
  private readonly complete: number;
  /** How many changes of the next, unfinished revision the view includes. */
  private readonly changes: number;

  constructor(keyspace: Keyspace, revision: number, changes: number = 0) {
    this.keyspace = keyspace;
    this.complete = revision;
    this.changes = changes;
  }

  /** Creates a view of the current state, including the changes that the current command has made so far. */
  static now(keyspace: Keyspace): View {
    return new View(keyspace, keyspace.revision, keyspace.changes);
  }

  /** The revision of the last change that the view includes. */
  get revision(): number {
    return this.changes > 0 ? this.complete + 1 : this.complete;
  }

  /** Returns the position of the put that holds a key's value in this view, or undefined if the key does not exist. */
  get(key: Binary): LogPosition | undefined {
    const newest = this.keyspace.newest(key);
    return newest && this.putOf(newest);
  }

  /**
   * Iterates over the keys that exist in a range, in order. For each, it yields the position of the put that holds its
   * value.
   */
  walk({ key, rangeEnd }: KeyRange): Stepwise<LogPosition> {
    if (rangeEnd !== "") return this.scan(key, endOf(rangeEnd));
    const put = this.get(key);
    return put === undefined ? [] : [put];
  }

  /**
   * Counts the keys in a range as of this view. It starts from the current count, and corrects that for the changes
   * made since the view. There are usually fewer such changes than keys.
   */
  *count(range: KeyRange): Work<number> {
    const { keyspace } = this;
    const now = View.now(keyspace);
    let count = countNow(keyspace, range);
    if (now.complete === this.complete && now.changes === this.changes) return count;
    if (now.complete - this.complete + now.changes > count) return yield* this.countAll(range);
    const end = limitOf(range);
    for (const place of keyspace.log.from(this.complete + 1)) {
      if (!now.contains(place)) break;
      const version = place.segment.versionAt(place.slot);
      const isCounted = version <= 1 && !this.contains(place) && isWithin(place, range.key, end);
      if (isCounted) count += version === 0 ? 1 : -1;
      if (keyspace.spend(1)) yield;
    }
    return count;
  }

  private *scan(key: Binary, end: Binary | undefined): Stepwise<LogPosition> {
    let from: Binary | undefined = key;
    for (let most = FIRST_KEYS; from !== undefined; most = Math.min(4 * most, STEP_KEYS)) {
      const places: LogPosition[] = [];
      let next: Binary | undefined;
      let keys = 0;
      this.keyspace.tree.scan(from, end, (newest) => {
        if (keys++ === most) next = newest.segment.keyAt(newest.slot);
        const place = next === undefined ? this.putOf(newest) : undefined;
        if (place !== undefined) places.push(place);
        return next === undefined;
      });
      from = next;
      if (this.keyspace.spend(keys)) yield undefined;
      for (const place of places) yield place;
    }
  }

  private *countAll(range: KeyRange): Work<number> {
    let count = 0;
    for (const place of this.walk(range)) {
      if (place === undefined) yield;
      else count++;
    }
    return count;
  }

  private contains({ segment, slot }: LogPosition): boolean {
    const mod = segment.modAt(slot);
    return mod === this.complete + 1 ? segment.subAt(slot) < this.changes : mod <= this.complete;
  }

  private putOf(newest: LogPosition): LogPosition | undefined {
    const { log } = this.keyspace;
    let place = log.newestAt(newest, this.revision);
    while (place !== undefined && !this.contains(place)) place = log.before(place);
    return place !== undefined && isPut(place) ? place : undefined;
  }
}

/** Counts the keys in a range now, including the changes that the current command has made so far. */
export function countNow({ tree }: Keyspace, range: KeyRange): number {
  const end = limitOf(range);
  return Math.max(0, (end === undefined ? tree.live : tree.rank(end)) - tree.rank(range.key));
}

/** Returns the first key after a range, or undefined if the range has no end. */
export function limitOf({ key, rangeEnd }: KeyRange): Binary | undefined {
  return rangeEnd === "" ? `${key}\0` : endOf(rangeEnd);
}

/** Whether the key of a change is at least `key`, and less than `end`. */
export function isWithin({ segment, slot }: LogPosition, key: Binary, end: Binary | undefined): boolean {
  if (segment.compareKey(slot, key) < 0) return false;
  return end === undefined || segment.compareKey(slot, end) < 0;
}

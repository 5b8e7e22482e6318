/** A client's copy of the part of a lock's queue that it watches: all entries, or only one that blocks its places. */

import { type Binary, binaryOf, bytesOf, type EventMessage, type KeyValueMessage, prefixEnd } from "@quorate/etcd/wire";
import { holdersIn, type Mode, readLabel } from "@quorate/kernel/lock-queue";

import type { Place } from "../queue.ts";
import type { KeyRange } from "./messages.ts";
import { PUT } from "./restore-check.ts";

/**
 * A client watches the whole queue if it has at most this many locks' entries before it. That costs less than a change
 * of the watch and two reads.
 */
const SHORT_QUEUE = 4;

export interface Entry extends Mode {
  readonly key: Binary;
  readonly modRevision: number;
}

/** The entries of one queue at some revision, and this client's places in it. */
export class QueueCache {
  readonly prefix: Binary;
  readonly range: KeyRange;
  /** If only one entry is watched, that entry. None of the places can hold the lock while it exists. */
  readonly blocker: Entry | undefined;
  readonly places: Set<Place> = new Set();
  /** The id of the queue's watch on the current stream, once the server has confirmed it. */
  watchId: number | undefined;
  /** How many times the watch has reported changes since the last place has left. */
  idleReports = 0;
  /** The entries by key, with the oldest first. */
  private entries = new Map<Binary, Entry>();
  /** The entries include all changes up to this revision. */
  private revision = 0;
  /** While the queue is being read, the events that have arrived meanwhile. */
  private early: (readonly EventMessage[])[] | undefined;

  constructor(prefix: Binary, blocker?: Entry) {
    this.prefix = prefix;
    this.blocker = blocker;
    const [key, end] = blocker === undefined ? [prefix, prefixEnd(prefix)] : [blocker.key, `${blocker.key}\0`];
    this.range = { key: bytesOf(key), rangeEnd: bytesOf(end) };
  }

  /** Whether the one entry that is watched no longer shows that the places must wait. */
  get isUnblocked(): boolean {
    const { blocker } = this;
    if (blocker === undefined) return false;
    if (this.firstToken <= blocker.modRevision) return true;
    return this.revision > 0 && this.entries.get(blocker.key)?.modRevision !== blocker.modRevision;
  }

  /**
   * If the places are far from the front of the whole queue, returns the entry that is enough to watch. That is the
   * last but one before them, so that the client can read the queue again while its predecessor holds the lock.
   */
  findBlocker(): Entry | undefined {
    if (this.entries.size <= SHORT_QUEUE || this.places.size === 0) return undefined;
    const { firstToken } = this;
    const before = this.entries.values().filter((entry) => entry.modRevision < firstToken);
    const locks = before.filter(({ permits, isShared }) => permits === 1 && !isShared).toArray();
    return locks.length > SHORT_QUEUE ? locks.at(-2) : undefined;
  }

  private get firstToken(): number {
    return this.places.values().reduce((first, { token }) => Math.min(first, token), Infinity);
  }

  add(place: Place): void {
    this.places.add(place);
    this.idleReports = 0;
    if (place.token <= this.revision) this.updatePlaces();
  }

  /**
   * Replaces the entries with what `read` returns. The watch must have begun before, so that no later change is missed.
   */
  async load(read: () => Promise<{ revision: number; kvs: readonly KeyValueMessage[] }>): Promise<void> {
    const early: typeof this.early = [];
    this.early = early;
    const earlierPlaces = [...this.places];
    const { revision, kvs } = await read();
    // A new stream has begun another read.
    if (this.early !== early) return;
    this.early = undefined;
    this.revision = revision;
    const entries = kvs.toSorted((a, b) => a.createRevision - b.createRevision).map(entryOf);
    this.entries = new Map(entries.map((entry) => [entry.key, entry]));
    // The read cannot be older than these places, unless the cluster was restored to a time before they joined.
    for (const place of earlierPlaces) if (place.token > revision) place.lose();
    this.apply(early.flat());
  }

  apply(events: readonly EventMessage[]): void {
    if (this.early !== undefined) return void this.early.push(events);
    if (this.places.size === 0) this.idleReports++;
    const known = this.revision;
    for (const { type, kv } of events) {
      if (kv === undefined || kv.modRevision <= known) continue;
      const entry = entryOf(kv);
      if (type === PUT) this.entries.set(entry.key, entry);
      else this.entries.delete(entry.key);
      this.revision = kv.modRevision;
    }
    this.updatePlaces();
  }

  private updatePlaces(): void {
    if (this.blocker !== undefined) return;
    const holders = new Set(holdersIn(this.entries.values()));
    for (const place of this.places) {
      // The watch has not reported this entry yet.
      if (place.token > this.revision) continue;
      const entry = this.entries.get(place.id);
      if (entry?.modRevision !== place.token) place.lose();
      else if (holders.has(entry)) place.grant();
    }
  }
}

function entryOf(kv: KeyValueMessage): Entry {
  const key = binaryOf(kv.key);
  const { permits, isShared } = readLabel(key);
  return { key, modRevision: kv.modRevision, permits, isShared };
}

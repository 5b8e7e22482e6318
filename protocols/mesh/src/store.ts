/**
 * The dot store that holds one replica's entries. If the replica has seen an entry's dot but the entry is not here, it
 * was deleted or has expired. So a removed entry leaves no tombstone.
 *
 * Reads take the time of day as `nowMs`, and skip the entries that have expired by then. Without it they return all
 * entries that are still in memory.
 */

import type { Actor, Dot } from "@quorate/clocks";
import { demand } from "@quorate/kernel";

import { type Change, type Collection, type Entry, hasExpired, isOfType, sameDot, typeOf } from "./change.ts";
import type { TrackedKeys } from "./presence-index.ts";
import { addTo, foldShares, mergeShares, sumOf } from "./shares.ts";
import { earliestOf, pack, type Packed, ROW, type Rows, Table, unpack, withValue } from "./table.ts";

/** What a join needs to know about the versions of the two replicas. */
interface Versions {
  readonly seenHere: (dot: Dot) => boolean;
  readonly seenThere: (dot: Dot) => boolean;
  /** Whether the other replica has changes of this actor that this one lacks, or has pruned it. */
  readonly isNewerThere: (actor: Actor) => boolean;
}

/** Keys in one flat list: collection, key, collection, key … */
export type KeyList = string[];

/** Another replica's state while it arrives in pieces. */
interface Staged {
  readonly table: Table;
  /** The keys whose entries differed from ours when they arrived. They are reported as changed after the join. */
  readonly differing: KeyList;
  /**
   * The keys from which this replica may have removed entries that the staged state still has. The join has to merge
   * only these keys and the keys that this replica has; it takes all others as they are.
   */
  readonly removed: Map<Collection, Set<string>>;
}

/** After a join, at most this many keys are reported in one step, because the application's listeners run for each. */
const REPORTED_KEYS = 1000;

export class Store {
  private table: Table = new Table();
  private staged: Staged | undefined = undefined;
  /** Keys that have changed since {@link takeChanged}. */
  private changed: Map<Collection, Set<string>> = new Map();
  /** Keys that a join has changed, and that have not been reported yet. */
  private unreported: KeyList = [];

  /** The estimated encoded size of all entries, in bytes. */
  get bytes(): number {
    return this.table.bytes;
  }

  /** The estimated encoded size of the pieces of another replica's state that have arrived so far. */
  get stagedBytes(): number {
    return this.staged?.table.bytes ?? 0;
  }

  get isStaging(): boolean {
    return this.staged !== undefined;
  }

  /** Whether {@link takeChanged} has more keys to report than it returned. */
  get hasUnreported(): boolean {
    return this.unreported.length > 0;
  }

  /** Whether the collection has any data. */
  has(collection: Collection, nowMs: number = 0): boolean {
    if (!this.table.has(collection)) return false;
    for (const packed of this.table.keys(collection).values()) if (isLive(packed, nowMs)) return true;
    return false;
  }

  /** Whether one of these actors has an entry in a presence list. */
  hasTracked(collection: Collection, actors: Iterable<Actor>, nowMs: number): boolean {
    if (!this.table.has(collection)) return false;
    for (const actor of actors) {
      for (const key of this.trackedBy(actor).get(collection) ?? []) {
        if (this.at(collection, key, nowMs).some(({ dot }) => dot.actor === actor)) return true;
      }
    }
    return false;
  }

  /** The keys of an actor's presence entries, including expired ones that are still in memory. */
  trackedBy(actor: Actor): TrackedKeys {
    return this.table.presence.of(actor);
  }

  /**
   * The collections whose names begin with `prefix`, even if all their entries have expired. This looks at every name.
   */
  collections(prefix: string): Collection[] {
    const found: Collection[] = [];
    for (const collection of this.table.names()) if (collection.startsWith(prefix, 1)) found.push(collection);
    return found;
  }

  /** The keys of a collection that have at least one entry. */
  keys(collection: Collection, nowMs: number = 0): string[] {
    const found: string[] = [];
    for (const [key, packed] of this.table.keys(collection)) if (isLive(packed, nowMs)) found.push(key);
    return found;
  }

  /** The number of keys of a collection. */
  size(collection: Collection, nowMs: number = 0): number {
    const mayHaveExpired = this.table.earliestMs <= nowMs;
    return mayHaveExpired ? this.keys(collection, nowMs).length : this.table.keys(collection).size;
  }

  /** The entries of a key, in the same order on all replicas: by expiry time, and then by dot. */
  at(collection: Collection, key: string, nowMs: number = 0): readonly Entry[] {
    return unpack(this.table.get(collection, key)).filter((entry) => !hasExpired(entry, nowMs));
  }

  /** The value of a counter. */
  count(collection: Collection, nowMs: number = 0): number {
    return this.at(collection, "", nowMs).reduce((sum, entry) => sum + sumOf(entry), 0);
  }

  /** All entries, each with its collection and key. */
  entries(): (Entry & { readonly collection: Collection; readonly key: string })[] {
    const found: ReturnType<Store["entries"]> = [];
    this.table.forEach((collection, key, packed) => {
      for (const entry of unpack(packed)) found.push({ ...entry, collection, key });
    });
    return found;
  }

  rows(): Rows {
    const rows: string[] = [];
    this.table.forEach((collection, key, packed) => rows.push(collection, key, packed));
    return rows;
  }

  apply({ dot, collection, key, value, expiresMs, removes, target }: Change): void {
    const packed = this.table.get(collection, key);
    if (target === undefined) {
      const entries = unpack(packed).filter((entry) => !removes.some((removed) => sameDot(removed, entry.dot)));
      if (value !== undefined) entries.push({ dot, value, expiresMs });
      this.put(collection, key, entries);
    } else {
      const increased = withValue(packed ?? "", target, (shares) =>
        addTo(shares, target.actor, dot.actor, Number(value)),
      );
      // If the entry is gone, the counter was deleted or has expired, and the increment goes with it (mesh-R9).
      if (increased === undefined) return;
      this.table.set(collection, key, increased);
    }
    this.touch(collection, key);
  }

  // Expiry.

  /** Returns the keys that have expired entries. Unless none can have expired yet, this looks at every key. */
  findExpired(nowMs: number): KeyList {
    const { table } = this;
    const found: KeyList = [];
    if (table.earliestMs > nowMs) return found;
    let earliestMs = Infinity;
    table.forEach((collection, key, packed) => {
      const expiresMs = earliestOf(packed);
      earliestMs = Math.min(earliestMs, expiresMs);
      if (expiresMs <= nowMs) found.push(collection, key);
    });
    table.earliestMs = earliestMs;
    return found;
  }

  /** Removes the expired entries of a key from memory. */
  expire(collection: Collection, key: string, nowMs: number): void {
    const packed = this.table.get(collection, key);
    if (packed === undefined || earliestOf(packed) > nowMs) return;
    this.put(collection, key, this.at(collection, key, nowMs));
    this.touch(collection, key);
  }

  // The states of other replicas.

  /**
   * Adds a piece of another replica's state to the staged table. The work for each key is done here, so that the
   * {@link join} at the end is short however large that state is.
   * @throws MalformedInput
   */
  stage(rows: Rows, seenHere: (dot: Dot) => boolean): void {
    demand(rows.length % ROW === 0, "a piece of a state has whole rows");
    this.staged ??= { table: new Table(), differing: [], removed: new Map() };
    const { table, differing, removed } = this.staged;
    for (let at = 0; at < rows.length; at += ROW) {
      const [collection, key, packed] = [rows[at]!, rows[at + 1]!, rows[at + 2]!];
      const mine = this.table.get(collection, key);
      if (mine !== packed) {
        demand(typeOf(collection) !== undefined, "a collection has a type");
        if (unpack(packed).some(({ dot }) => seenHere(dot))) add(removed, collection, key);
        differing.push(collection, key);
      }
      // If both replicas have the same entries, reuse our string. That saves memory, and the join can then compare the
      // two by reference.
      table.set(collection, key, mine === packed ? mine : packed);
    }
  }

  /** Drops the staged pieces. */
  unstage(): void {
    this.staged = undefined;
  }

  /**
   * Merges the staged state. An entry survives if both replicas have it, or if one has it and the other has not seen
   * its dot. This replica's entries are merged into the staged table, which then replaces this store's table.
   */
  join(versions: Versions): void {
    this.stage([], versions.seenHere);
    const { table, differing, removed } = this.staged!;
    const merge = (collection: Collection, key: string, mine: Packed | undefined): void => {
      const theirs = table.get(collection, key);
      if (mine === theirs) return;
      const joined = pack(joinEntries(unpack(mine), unpack(theirs), versions));
      table.set(collection, key, joined);
      if (joined !== mine) this.touch(collection, key);
    };
    this.table.forEach(merge);
    for (const [collection, keys] of removed) {
      for (const key of keys) {
        if (this.table.get(collection, key) === undefined) merge(collection, key, undefined);
      }
    }
    this.table = table;
    this.staged = undefined;
    this.unreported = this.hasUnreported ? this.unreported.concat(differing) : differing;
  }

  /** Adds up the increments of pruned actors and drops their presence. No value changes. */
  fold(isPruned: (actor: Actor) => boolean): void {
    this.table.forEach((collection, key, packed) => {
      if (isOfType(collection, "presence")) {
        this.put(
          collection,
          key,
          unpack(packed).filter(({ dot }) => !isPruned(dot.actor)),
        );
      } else if (isOfType(collection, "counter") && packed.includes(",")) {
        this.put(
          collection,
          key,
          unpack(packed).map((entry) => foldShares(entry, isPruned)),
        );
      }
    });
  }

  // Reports of changes.

  touch(collection: Collection, key: string): void {
    add(this.changed, collection, key);
  }

  takeChanged(): ReadonlyMap<Collection, ReadonlySet<string>> | undefined {
    const { changed, unreported } = this;
    for (let count = 0; count < REPORTED_KEYS && unreported.length > 0; count++) {
      const key = unreported.pop()!;
      this.touch(unreported.pop()!, key);
    }
    if (changed.size === 0) return undefined;
    this.changed = new Map();
    return changed;
  }

  private put(collection: Collection, key: string, entries: readonly Entry[]): void {
    this.table.set(collection, key, pack(entries));
    if (entries.length === 0 && this.staged !== undefined) add(this.staged.removed, collection, key);
  }
}

function joinEntries(mine: readonly Entry[], theirs: readonly Entry[], versions: Versions): Entry[] {
  const joined = theirs.filter(({ dot }) => !versions.seenHere(dot) && !mine.some((entry) => sameDot(entry.dot, dot)));
  for (const entry of mine) {
    const other = theirs.find(({ dot }) => sameDot(dot, entry.dot));
    if (other === undefined && versions.seenThere(entry.dot)) continue;
    // Only a counter's entry changes after it was made, so only its copies can differ.
    const differs = other !== undefined && other.value !== entry.value;
    joined.push(differs ? mergeShares(entry, other, versions.isNewerThere) : entry);
  }
  return joined;
}

function isLive(packed: Packed, nowMs: number): boolean {
  return earliestOf(packed) > nowMs || unpack(packed).some((entry) => !hasExpired(entry, nowMs));
}

function add(places: Map<Collection, Set<string>>, collection: Collection, key: string): void {
  places.set(collection, (places.get(collection) ?? new Set<string>()).add(key));
}

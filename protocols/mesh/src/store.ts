/**
 * The dot store that holds one replica's entries. If the replica has seen an entry's dot but the entry is not here, it
 * was removed.
 */

import type { Actor, Dot } from "@quorate/clocks";

import { bytesOf, type Change, type Collection, type Entry, sameDot, typeOf } from "./change.ts";

/** The sum that pruned actors have contributed to a counter. */
export interface Total {
  readonly collection: Collection;
  readonly total: number;
}

export class Store {
  /** The estimated encoded size of all entries, in bytes. */
  bytes = 0;
  private readonly collections: Map<Collection, Map<string, readonly Entry[]>> = new Map();
  private totals: Map<Collection, number> = new Map();
  /** Keys that have changed since {@link takeChanged}. */
  private changed: Map<Collection, Set<string>> = new Map();

  /** Whether the collection has any data. */
  has(collection: Collection): boolean {
    return this.collections.has(collection) || this.totals.has(collection);
  }

  /** Returns a collection's entries by key. Every key in the result has at least one entry. */
  keys(collection: Collection): ReadonlyMap<string, readonly Entry[]> {
    return this.collections.get(collection) ?? new Map();
  }

  at(collection: Collection, key: string): readonly Entry[] {
    return this.collections.get(collection)?.get(key) ?? [];
  }

  /** The value of a counter. */
  count(collection: Collection): number {
    const total = this.totals.get(collection) ?? 0;
    return this.at(collection, "").reduce((sum, { value }) => sum + Number(value), total);
  }

  /** All entries, or those of one type. */
  entries(type?: "counter" | "presence"): Entry[] {
    const found: Entry[] = [];
    for (const [collection, keys] of this.collections) {
      if (type !== undefined && typeOf(collection) !== type) continue;
      for (const entries of keys.values()) found.push(...entries);
    }
    return found;
  }

  allTotals(): readonly Total[] {
    return [...this.totals].map(([collection, total]) => ({ collection, total }));
  }

  apply({ dot, collection, key, value, removes }: Change): void {
    const entries = this.at(collection, key).filter(
      (entry) => !removes.some((removed) => sameDot(removed, entry.dot)),
    );
    if (value !== undefined) entries.push(Object.freeze({ dot, collection, key, value }));
    this.put(collection, key, entries);
    this.touch(collection, key);
  }

  /**
   * Joins the store of another replica. An entry survives if both have it, or if one has it and the other has not seen
   * its dot.
   */
  join(
    theirs: { readonly entries: readonly Entry[]; readonly totals: readonly Total[] },
    seenHere: (dot: Dot) => boolean,
    seenThere: (dot: Dot) => boolean,
  ): void {
    const there = new Map<Actor, Set<number>>();
    for (const { dot } of theirs.entries) {
      there.set(dot.actor, (there.get(dot.actor) ?? new Set<number>()).add(dot.counter));
    }
    for (const entry of this.entries()) {
      const { dot } = entry;
      const isInBoth = there.get(dot.actor)?.delete(dot.counter) === true;
      if (!isInBoth && seenThere(dot)) this.apply({ ...entry, value: undefined, removes: [dot] });
    }
    for (const entry of theirs.entries) {
      const isOnlyThere = there.get(entry.dot.actor)!.has(entry.dot.counter);
      if (isOnlyThere && !seenHere(entry.dot)) this.apply({ ...entry, removes: [] });
    }
    const before = this.totals;
    this.totals = new Map(theirs.totals.map(({ collection, total }) => [collection, total]));
    for (const collection of [...before.keys(), ...this.totals.keys()]) {
      if (before.get(collection) !== this.totals.get(collection)) this.touch(collection, "");
    }
  }

  /** Moves the increments of pruned actors into the totals and drops their presence. No value changes. */
  fold(isPruned: (actor: Actor) => boolean): void {
    for (const entry of [...this.entries("counter"), ...this.entries("presence")]) {
      const { dot, collection, key, value } = entry;
      if (!isPruned(dot.actor)) continue;
      const others = this.at(collection, key).filter((other) => other !== entry);
      this.put(collection, key, others);
      if (typeOf(collection) !== "counter") continue;
      this.totals.set(collection, (this.totals.get(collection) ?? 0) + Number(value));
    }
  }

  touch(collection: Collection, key: string): void {
    this.changed.set(collection, (this.changed.get(collection) ?? new Set<string>()).add(key));
  }

  takeChanged(): ReadonlyMap<Collection, ReadonlySet<string>> | undefined {
    const { changed } = this;
    if (changed.size === 0) return undefined;
    this.changed = new Map();
    return changed;
  }

  private put(collection: Collection, key: string, entries: readonly Entry[]): void {
    const keys = this.collections.get(collection) ?? new Map<string, readonly Entry[]>();
    for (const entry of keys.get(key) ?? []) this.bytes -= bytesOf(entry);
    for (const entry of entries) this.bytes += bytesOf(entry);
    if (entries.length > 0) keys.set(key, entries);
    else keys.delete(key);
    if (keys.size > 0) this.collections.set(collection, keys);
    else this.collections.delete(collection);
  }
}

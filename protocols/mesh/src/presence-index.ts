/**
 * Lists the keys of the presence entries by the actor that tracks them.
 *
 * A failed member's entries stay in the table until it is pruned, because it may only be cut off. Reads start from the
 * reachable members and look their keys up here, so they never visit the keys that only failed members track.
 */

import type { Actor } from "@quorate/clocks";

import type { Collection, Entry } from "./change.ts";

/** One actor's keys in each presence list. */
export type TrackedKeys = ReadonlyMap<Collection, ReadonlySet<string>>;

const NONE: TrackedKeys = new Map();

export class PresenceIndex {
  private readonly actors: Map<Actor, Map<Collection, Set<string>>> = new Map();

  of(actor: Actor): TrackedKeys {
    return this.actors.get(actor) ?? NONE;
  }

  /** Records that a key's entries have changed from `before` to `after`. */
  update(collection: Collection, key: string, before: readonly Entry[], after: readonly Entry[]): void {
    const tracking = new Set(after.map(({ dot }) => dot.actor));
    for (const { dot } of before) if (!tracking.has(dot.actor)) this.remove(dot.actor, collection, key);
    for (const actor of tracking) {
      const lists = this.actors.get(actor) ?? new Map<Collection, Set<string>>();
      lists.set(collection, (lists.get(collection) ?? new Set<string>()).add(key));
      this.actors.set(actor, lists);
    }
  }

  private remove(actor: Actor, collection: Collection, key: string): void {
    const lists = this.actors.get(actor);
    const keys = lists?.get(collection);
    if (lists === undefined || keys === undefined) return;
    keys.delete(key);
    if (keys.size === 0) lists.delete(collection);
    if (lists.size === 0) this.actors.delete(actor);
  }
}

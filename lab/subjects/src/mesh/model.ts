/**
 * A reference model of the mesh. From all writes of a simulation, it computes the values that each replica should have.
 * Unlike the mesh, it never discards anything: it keeps every increment, and remembers which writes replaced which.
 */

import type { Actor, Dot } from "@quorate/clocks";
import {
  type Change,
  hasExpired,
  type Generation,
  isPruned,
  type MeshRequest,
  type CausalReplica,
  typeOf,
} from "@quorate/mesh";

/**
 * The changes that a replica has applied, as a count for each actor. An actor is one member between two restarts. The
 * counts include actors that the mesh has since pruned.
 */
export type History = ReadonlyMap<Actor, number>;

interface Written {
  readonly dot: Dot;
  readonly value: string | undefined;
  readonly expiresMs: number;
  /** For the write that created a counter: the increments that count towards it, its own included. */
  readonly increments: { readonly dot: Dot; readonly amount: number }[];
  readonly replacedBy: Dot[];
}

interface KeyHistory {
  readonly collection: string;
  readonly key: string;
  readonly writes: Written[];
}

/**
 * Number of keys that are checked. Only the newest keys are, so that the cost of a check stays bounded in a long run.
 */
const CHECKED_KEYS = 40;

export class MeshModel {
  /**
   * The latest time of day at which any member has removed expired entries. An entry that expires after this time must
   * still be on every replica that has received it. An entry that expired before it may be missing even on a replica
   * whose own clock is behind.
   */
  sweptMs = 0;
  private readonly keys: Map<string, KeyHistory> = new Map();
  private readonly unchecked: Set<string> = new Set();
  /**
   * An actor is one member between two restarts, and the mesh prunes ended actors in rounds called generations. This
   * maps each generation's id to the number of changes that it kept from each pruned actor.
   */
  private readonly generations: Map<number, History> = new Map([[0, new Map()]]);

  onPrune({ id, parent, pruned }: Generation): void {
    const history = new Map(this.generations.get(parent));
    for (const actor of pruned.actors) history.set(actor, pruned.get(actor));
    this.generations.set(id, history);
  }

  historyOf(replica: CausalReplica): History {
    const history = new Map(this.generations.get(replica.generation.id));
    for (const actor of replica.actors) history.set(actor, replica.counterOf(actor));
    return history;
  }

  /** Records a write, an increment or a delete. Several writes in a row may have the same dot (change id). */
  onWrite(replica: CausalReplica, { dot, collection, key, target }: Change, request: MeshRequest): void {
    const keyHistory = this.keyHistoryOf(collection, key);
    if (keyHistory === undefined) return;
    const { writes } = keyHistory;
    if (request.type === "increment") {
      const { amount, expiresMs = 0 } = request;
      if (target === undefined) writes.push({ dot, value: "", expiresMs, increments: [], replacedBy: [] });
      writes.find((each) => isSame(each.dot, target ?? dot))!.increments.push({ dot, amount });
      return;
    }
    const isShared = typeOf(collection) !== "presence" || request.type === "delete";
    for (const old of live(keyHistory, this.historyOf(replica))) {
      // A delete removes only what its replica has, and pruning has dropped this entry there. It can still be listed
      // later, if the side of a partition that has not pruned its actor wins (mesh-R7).
      if (typeOf(collection) === "presence" && isPruned(replica.generation, old.dot.actor)) continue;
      if (!isSame(old.dot, dot) && (isShared || old.dot.actor === dot.actor)) old.replacedBy.push(dot);
    }
    const { value, expiresMs = 0 } = request.type === "write" ? request : { value: undefined };
    const merged = writes.find((each) => isSame(each.dot, dot));
    if (merged === undefined) writes.push({ dot, value, expiresMs, increments: [], replacedBy: [] });
    else Object.assign(merged, { value, expiresMs });
  }

  /**
   * Compares a replica's values with those that its applied changes should give. Returns a description of the first
   * difference, if any.
   */
  difference(replica: CausalReplica): string | undefined {
    const history = this.historyOf(replica);
    for (const keyHistory of this.keys.values()) {
      const { collection, key } = keyHistory;
      const expected = expectedAt(keyHistory, history, replica.generation, this.sweptMs);
      const found =
        typeOf(collection) === "counter"
          ? `${replica.store.count(collection, this.sweptMs)}`
          : listText(replica.store.at(collection, key, this.sweptMs));
      if (found !== expected) return `${collection}/${key} is ${found} instead of ${expected}`;
    }
    return undefined;
  }

  private keyHistoryOf(collection: string, key: string): KeyHistory | undefined {
    const name = `${collection}/${key}`;
    if (this.keys.has(name) || this.unchecked.has(name)) return this.keys.get(name);
    for (const oldest of [...this.keys.keys()].slice(0, 1 - CHECKED_KEYS)) {
      this.keys.delete(oldest);
      this.unchecked.add(oldest);
    }
    return this.keys.set(name, { collection, key, writes: [] }).get(name);
  }
}

function expectedAt(keyHistory: KeyHistory, history: History, generation: Generation, nowMs: number): string {
  const type = typeOf(keyHistory.collection);
  const writes = live(keyHistory, history).filter((write) => !hasExpired(write, nowMs));
  if (type === "counter") {
    const increments = writes.flatMap((write) => write.increments).filter(({ dot }) => has(history, dot));
    return `${increments.reduce((sum, { amount }) => sum + amount, 0)}`;
  }
  return listText(writes.filter(({ dot }) => type !== "presence" || !isPruned(generation, dot.actor)));
}

function live({ writes }: KeyHistory, history: History): readonly Written[] {
  return writes.filter(
    ({ dot, value, replacedBy }) =>
      value !== undefined && has(history, dot) && !replacedBy.some((by) => has(history, by)),
  );
}

function isSame(a: Dot, b: Dot): boolean {
  return a.actor === b.actor && a.counter === b.counter;
}

function has(history: History, { actor, counter }: Dot): boolean {
  return counter <= (history.get(actor) ?? 0);
}

function listText(writes: readonly Pick<Written, "value">[]): string {
  return `[${writes
    .map(({ value }) => value!)
    .toSorted()
    .join(" ")}]`;
}

/**
 * Returns an actor (one member between two restarts) from which `history` has fewer changes than `other`, if there is
 * one.
 */
export function lacks(history: History, other: History): Actor | undefined {
  for (const [actor, counter] of other) if ((history.get(actor) ?? 0) < counter) return actor;
  return undefined;
}

/** Returns the changes that at least one of the histories has. */
export function union(histories: Iterable<History>): History {
  const all = new Map<Actor, number>();
  for (const history of histories) {
    for (const [actor, counter] of history) all.set(actor, Math.max(counter, all.get(actor) ?? 0));
  }
  return all;
}

/** Returns the changes that both histories have. */
export function intersection(a: History, b: History): History {
  return new Map([...a].map(([actor, counter]) => [actor, Math.min(counter, b.get(actor) ?? 0)]));
}

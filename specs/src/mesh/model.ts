/**
 * What the values of the mesh must be, computed from all writes of a run. The model prunes nothing: it has each single
 * increment, and for each write those that replaced it.
 */

import type { Actor, Dot } from "@quorate/clocks";
import { type Generation, isPruned, type MeshRequest, type Replica, typeOf } from "@quorate/mesh";

/** The number of changes of each actor that count at a replica, those of pruned actors included. */
export type History = ReadonlyMap<Actor, number>;

interface Written {
  readonly dot: Dot;
  amount: number;
  value: string | undefined;
  readonly replacedBy: Dot[];
}

interface KeyHistory {
  readonly collection: string;
  readonly key: string;
  readonly writes: Written[];
}

/** Only the keys that were first written last are checked, so that the cost of a check is bounded in a long run. */
const PLACES = 40;

export class MeshModel {
  private readonly places: Map<string, KeyHistory> = new Map();
  private readonly unchecked: Set<string> = new Set();
  /** The changes of all pruned actors that each generation keeps, by its id. */
  private readonly generations: Map<number, History> = new Map([[0, new Map()]]);

  onPrune({ id, parent, pruned }: Generation): void {
    const history = new Map(this.generations.get(parent));
    for (const actor of pruned.actors) history.set(actor, pruned.get(actor));
    this.generations.set(id, history);
  }

  historyOf(replica: Replica): History {
    const history = new Map(this.generations.get(replica.generation.id));
    for (const actor of replica.actors) history.set(actor, replica.counterOf(actor));
    return history;
  }

  /** Several writes in a row may have the same dot. */
  onWrite(replica: Replica, dot: Dot, request: MeshRequest): void {
    if (request.type !== "write" && request.type !== "increment") return;
    const { collection } = request;
    const key = request.type === "write" ? request.key : "";
    const place = this.placeOf(collection, key);
    if (place === undefined) return;
    let written = place.writes.findLast((each) => each.dot.actor === dot.actor);
    if (written?.dot.counter !== dot.counter) {
      const isShared = typeOf(collection) === "set" || typeOf(collection) === "register";
      for (const old of request.type === "write" ? live(place, this.historyOf(replica)) : []) {
        if (isShared || old.dot.actor === dot.actor) old.replacedBy.push(dot);
      }
      written = { dot, amount: 0, value: undefined, replacedBy: [] };
      place.writes.push(written);
    }
    if (request.type === "write") written.value = request.value;
    else written.amount += request.amount;
  }

  /** Describes the first value of a replica that its history does not explain. */
  difference(replica: Replica): string | undefined {
    const history = this.historyOf(replica);
    for (const place of this.places.values()) {
      const { collection, key } = place;
      const expected = expectedAt(place, history, replica.generation);
      const found =
        typeOf(collection) === "counter"
          ? `${replica.store.count(collection)}`
          : listText(replica.store.at(collection, key));
      if (found !== expected) return `${collection}/${key} is ${found} instead of ${expected}`;
    }
    return undefined;
  }

  private placeOf(collection: string, key: string): KeyHistory | undefined {
    const name = `${collection}/${key}`;
    if (this.places.has(name) || this.unchecked.has(name)) return this.places.get(name);
    for (const oldest of [...this.places.keys()].slice(0, 1 - PLACES)) {
      this.places.delete(oldest);
      this.unchecked.add(oldest);
    }
    return this.places.set(name, { collection, key, writes: [] }).get(name);
  }
}

function expectedAt(place: KeyHistory, history: History, generation: Generation): string {
  const type = typeOf(place.collection);
  if (type === "counter") {
    return `${place.writes.reduce((sum, each) => sum + (has(history, each.dot) ? each.amount : 0), 0)}`;
  }
  const writes = live(place, history);
  return listText(
    writes.filter(({ dot }) => type !== "presence" || !isPruned(generation, dot.actor)),
  );
}

function live({ writes }: KeyHistory, history: History): readonly Written[] {
  return writes.filter(
    ({ dot, value, replacedBy }) =>
      value !== undefined && has(history, dot) && !replacedBy.some((by) => has(history, by)),
  );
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

/** An actor of which `history` has fewer changes than `other`. */
export function lacks(history: History, other: History): Actor | undefined {
  for (const [actor, counter] of other) if ((history.get(actor) ?? 0) < counter) return actor;
  return undefined;
}

/** The changes that any of the histories has. */
export function union(histories: Iterable<History>): History {
  const all = new Map<Actor, number>();
  for (const history of histories) {
    for (const [actor, counter] of history) all.set(actor, Math.max(counter, all.get(actor) ?? 0));
  }
  return all;
}

/** The changes that both have. */
export function intersection(a: History, b: History): History {
  return new Map([...a].map(([actor, counter]) => [actor, Math.min(counter, b.get(actor) ?? 0)]));
}

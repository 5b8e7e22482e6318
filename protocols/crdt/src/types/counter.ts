/**
 * Counters.
 *
 * `counter` supports increments, decrements and resets. A reset only removes the changes that its
 * replica had merged: concurrent increments survive, each with its own amount. The same holds for
 * removing the counter from a map. Each change has a dot with its amounts; stable ones of an actor
 * are combined into the last one. If only one of two replicas has done so, the greater amounts are
 * correct.
 *
 * `growCounter` and `upDownCounter` are the G-counter and PN-counter (Shapiro et al. 2011, §3.1):
 * one dot for each actor with its total, so their size is the number of actors without any garbage
 * collection. They cannot be reset. If one is removed from a map, an actor with concurrent
 * increments keeps its whole total.
 */

import { invariant, struct, uint } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import { indexOf } from "../causal/dots.ts";
import { type Leaf, type Store } from "../causal/stores.ts";
import { Handle, type Stability, leafType, type Type } from "./type.ts";

interface Amounts {
  readonly plus: number;
  readonly minus: number;
}

const amounts = struct<Amounts>({ plus: uint, minus: uint });

function total(store: Store | undefined): number {
  let sum = 0;
  for (const { plus, minus } of ((store as Leaf | undefined)?.items ?? []) as readonly Amounts[]) {
    sum += plus - minus;
  }
  return sum;
}

/** Finds the newest own dot. At most one dot is unsent, and it is the last of this actor. */
function ownAt(leaf: Leaf | undefined): number {
  return leaf === undefined ? -1 : leaf.dots.findLastIndex((dot) => indexOf(dot) === 0);
}

export class GrowCounterHandle extends Handle<number> {
  /** @param by - An unsigned integer. */
  increment(by: number = 1): void {
    this.count(unsigned(by), 0);
  }

  protected count(plus: number, minus: number): void {
    const leaf = this.cursor.peekLeaf();
    const at = ownAt(leaf);
    if (at < 0) return void this.cursor.add({ plus, minus });
    const item = added(leaf!.items[at] as Amounts, plus, minus);
    if (this.cursor.state.isUnsent(leaf!.dots[at]!)) return this.cursor.amend(at, item);
    this.cursor.drop(at);
    this.cursor.add(item);
  }
}

export class UpDownCounterHandle extends GrowCounterHandle {
  /** @param by - An unsigned integer. */
  decrement(by: number = 1): void {
    this.count(0, unsigned(by));
  }
}

class CounterHandle extends GrowCounterHandle {
  /** @param by - An unsigned integer. */
  decrement(by: number = 1): void {
    this.count(0, unsigned(by));
  }

  /** Resets the counter: removes all known increments, of any actor. */
  reset(): void {
    this.cursor.clear();
  }

  protected override count(plus: number, minus: number): void {
    const leaf = this.cursor.peekLeaf();
    const at = ownAt(leaf);
    if (at >= 0 && this.cursor.state.isUnsent(leaf!.dots[at]!)) {
      return this.cursor.amend(at, added(leaf!.items[at] as Amounts, plus, minus));
    }
    this.cursor.add({ plus, minus });
  }
}

function added(to: Amounts, plus: number, minus: number): Amounts {
  const sum = { plus: to.plus + plus, minus: to.minus + minus };
  invariant(
    Number.isSafeInteger(sum.plus) && Number.isSafeInteger(sum.minus),
    "counters stay below 2^53",
  );
  return sum;
}

function unsigned(by: number): number {
  invariant(Number.isSafeInteger(by) && by >= 0, "counters accept unsigned integers");
  return by;
}

/** The amounts of a dot only grow, by those of stable dots before it. */
function joinItems(mine: unknown, theirs: unknown): Amounts {
  const [a, b] = [mine as Amounts, theirs as Amounts];
  return { plus: Math.max(a.plus, b.plus), minus: Math.max(a.minus, b.minus) };
}

/**
 * Combines the stable dots of each actor into the last one: they can only be removed together.
 */
function settle(cursor: Cursor, stability: Stability): number {
  const leaf = cursor.peekLeaf()!;
  const sums = new Map<number, Amounts>();
  let dropped = 0;
  // The dots of an actor ascend: the last one gets the sum.
  const last = new Map<number, number>();
  for (const dot of leaf.dots) if (stability.isStable(dot)) last.set(indexOf(dot), dot);
  for (let at = leaf.dots.length - 1; at >= 0; at--) {
    const dot = leaf.dots[at]!;
    if (!stability.isStable(dot) || last.get(indexOf(dot)) === dot) continue;
    const { plus, minus } = leaf.items[at] as Amounts;
    sums.set(indexOf(dot), added(sums.get(indexOf(dot)) ?? { plus: 0, minus: 0 }, plus, minus));
    cursor.drop(at);
    dropped += 1;
  }
  for (const [index, { plus, minus }] of sums) {
    const at = leaf.dots.indexOf(last.get(index)!);
    cursor.amend(at, added(leaf.items[at] as Amounts, plus, minus));
  }
  return dropped;
}

/** A G-counter. Value: a number. */
export const growCounter: Type<number, GrowCounterHandle> = leafType({
  name: "growCounter",
  item: amounts,
  read: total,
  open: (type, cursor) => new GrowCounterHandle(type, cursor),
});

/** A PN-counter: small without garbage collection, but without resets. Value: a number. */
export const upDownCounter: Type<number, UpDownCounterHandle> = leafType({
  name: "upDownCounter",
  item: amounts,
  read: total,
  open: (type, cursor) => new UpDownCounterHandle(type, cursor),
});

/** A counter with resets. Value: a number. */
export const counter: Type<number, CounterHandle> = leafType({
  name: "counter",
  item: amounts,
  read: total,
  joinItems,
  collects: true,
  settle,
  open: (type, cursor) => new CounterHandle(type, cursor),
});

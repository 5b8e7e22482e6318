/**
 * Counters.
 *
 * `counter` supports increments, decrements and resets. A reset removes only the changes that its replica had merged,
 * so concurrent increments survive with their own amounts. The same holds when the counter is removed from a map. For
 * this, each change has its own dot with its amounts. Garbage collection adds up an actor's stable dots into the last
 * one. If only one of two replicas has done that, the greater amounts for that dot are the correct ones.
 *
 * `growCounter` and `upDownCounter` are the G-Counter and the PN-Counter (Shapiro et al. 2011, §3.1). They keep one dot
 * per actor with that actor's total, so they stay small without garbage collection. They cannot be reset. If one is
 * removed from a map, an actor that increments it concurrently keeps its whole total.
 */

import { bool, type Codec, struct, uint } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import { indexOf } from "../causal/dots.ts";
import { type Leaf, type Store } from "../causal/stores.ts";
import { Handle, type Stability, leafType, type Type } from "./type.ts";

interface Amounts {
  readonly plus: number;
  readonly minus: number;
}

const amounts = struct<Amounts>({ plus: uint, minus: uint });

/**
 * The amounts that a `counter` stores under one dot. `summed` is set once garbage collection has added the amounts of
 * earlier dots to them. Another replica may still have this dot with its old amounts, so a catch-up must send a summed
 * item again.
 */
interface Sum extends Amounts {
  readonly summed?: boolean;
}

const sumCodec: Codec<Sum> = {
  write(writer, item) {
    amounts.write(writer, item);
    bool.write(writer, item.summed === true);
  },
  read(reader) {
    const item = amounts.read(reader);
    return bool.read(reader) ? { ...item, summed: true } : item;
  },
};

function total(store: Store | undefined): number {
  let sum = 0;
  for (const { plus, minus } of ((store as Leaf | undefined)?.items ?? []) as readonly Amounts[]) {
    sum += plus - minus;
  }
  return sum;
}

/**
 * Returns the index of this replica's newest dot in the leaf, or -1. That is the only dot which may be unsent, and so
 * may still be updated in place.
 */
function ownAt(leaf: Leaf | undefined): number {
  return leaf === undefined ? -1 : leaf.dots.findLastIndex((dot) => indexOf(dot) === 0);
}

export class GrowCounterHandle extends Handle<number> {
  /**
   * Increments the counter.
   * @param by - An unsigned integer.
   */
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
  /**
   * Decrements the counter.
   * @param by - An unsigned integer.
   */
  decrement(by: number = 1): void {
    this.count(0, unsigned(by));
  }
}

class CounterHandle extends GrowCounterHandle {
  /**
   * Decrements the counter.
   * @param by - An unsigned integer.
   */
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
  if (!Number.isSafeInteger(sum.plus) || !Number.isSafeInteger(sum.minus))
    throw new RangeError("a counter must stay below 2^53");
  return sum;
}

function unsigned(by: number): number {
  if (!Number.isSafeInteger(by) || by < 0) throw new RangeError(`the amount is ${by}, but must be an unsigned integer`);
  return by;
}

/**
 * Merges two replicas' amounts for the same dot by taking the greater ones. They differ only if garbage collection has
 * added the amounts of earlier dots on one side.
 */
function joinItems(mine: unknown, theirs: unknown): Sum {
  const [a, b] = [mine as Sum, theirs as Sum];
  const greater = { plus: Math.max(a.plus, b.plus), minus: Math.max(a.minus, b.minus) };
  return a.summed === true || b.summed === true ? { ...greater, summed: true } : greater;
}

/**
 * Collects garbage. Each change of the counter has its own dot. For each actor, this takes the dots that every replica
 * has merged, and adds up their amounts in the last of them. That is safe, because any later reset has seen all of
 * these dots, and so removes them together.
 */
function collect(cursor: Cursor, stability: Stability): number {
  const leaf = cursor.peekLeaf()!;
  const sums = new Map<number, Amounts>();
  let dropped = 0;
  // Find each actor's last stable dot, which will hold the sum. Dots are in ascending order.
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
    cursor.amend(at, { ...added(leaf.items[at] as Amounts, plus, minus), summed: true });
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
  item: sumCodec,
  read: total,
  joinItems,
  isAmended: (item) => (item as Sum).summed === true,
  collects: true,
  collect,
  open: (type, cursor) => new CounterHandle(type, cursor),
});

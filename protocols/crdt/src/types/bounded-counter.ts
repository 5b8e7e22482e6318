/**
 * A counter that never falls below zero, and needs no coordination (Balegas et al., _Extending eventually consistent
 * cloud databases for enforcing numeric invariants_, 2015). An increment gives its actor the _rights_ to decrement by
 * the same amount. An actor can only decrement with rights that it holds, and can transfer rights to another actor.
 *
 * Each actor has one row with its increments, decrements and transfers, which only that actor writes. So a replica's
 * own row is always current, and stale copies of other rows can only understate its rights.
 *
 * Removing a row could push the value below zero. The type is therefore refused wherever a part can be removed: in
 * `mapOf`, lists and trees.
 */

import { type Actor, actorCodec } from "@quorate/clocks";
import { list, struct, uint } from "@quorate/kernel";

import { indexOf } from "../causal/dots.ts";
import { type State } from "../causal/state.ts";
import { type Leaf, type Store } from "../causal/stores.ts";
import { checkActor } from "../values.ts";
import { Handle, leafType, type Type } from "./type.ts";

interface Transfer {
  readonly to: Actor;
  readonly amount: number;
}

/** The totals of one actor. */
interface Row {
  readonly added: number;
  readonly used: number;
  readonly given: readonly Transfer[];
}

const NOTHING: Row = { added: 0, used: 0, given: [] };

const transferCodec = struct<Transfer>({ to: actorCodec, amount: uint });
const rowCodec = struct<Row>({ added: uint, used: uint, given: list(transferCodec) });

function rows(store: Store | undefined): readonly Row[] {
  return ((store as Leaf | undefined)?.items ?? []) as readonly Row[];
}

function rowOf(store: Store | undefined, state: State, actor: Actor): Row {
  const at = (store as Leaf | undefined)?.dots.findIndex((dot) => state.actorOf(dot) === actor);
  return at === undefined || at < 0 ? NOTHING : rows(store)[at]!;
}

class BoundedCounterHandle extends Handle<number> {
  /** Returns how much an actor may decrement, as far as this replica knows. The default is this replica's own actor. */
  rights(actor: Actor = this.cursor.state.actors[0]!): number {
    const store = this.cursor.peek();
    const row = rowOf(store, this.cursor.state, actor);
    let rights = row.added - row.used;
    for (const { amount } of row.given) rights -= amount;
    for (const { given } of rows(store)) {
      for (const { to, amount } of given) if (to === actor) rights += amount;
    }
    return rights;
  }

  /**
   * Increments the counter. This replica may then decrement it by the same amount.
   * @param by - An unsigned integer.
   */
  increment(by: number = 1): void {
    checkAmount(by);
    const row = this.own();
    this.write({ ...row, added: row.added + by });
  }

  /**
   * Decrements the counter if this replica has enough rights. Otherwise it returns false, and another actor must
   * transfer rights first.
   */
  decrement(by: number = 1): boolean {
    checkAmount(by);
    if (by > this.rights()) return false;
    const row = this.own();
    this.write({ ...row, used: row.used + by });
    return true;
  }

  /** Transfers rights to another actor. Returns false if there are not enough. */
  transfer(to: Actor, amount: number): boolean {
    checkActor(to);
    checkAmount(amount);
    if (amount > this.rights()) return false;
    const row = this.own();
    const before = row.given.find((transfer) => transfer.to === to)?.amount ?? 0;
    const others = row.given.filter((transfer) => transfer.to !== to);
    this.write({ ...row, given: [...others, { to, amount: before + amount }] });
    return true;
  }

  private own(): Row {
    return rowOf(this.cursor.peek(), this.cursor.state, this.cursor.state.actors[0]!);
  }

  private write(row: Row): void {
    if (!Number.isSafeInteger(row.added)) throw new RangeError("a counter must stay below 2^53");
    const leaf = this.cursor.peekLeaf();
    const at = leaf?.dots.findIndex((dot) => indexOf(dot) === 0) ?? -1;
    if (at >= 0 && this.cursor.state.isUnsent(leaf!.dots[at]!)) return this.cursor.amend(at, row);
    if (at >= 0) this.cursor.drop(at);
    this.cursor.add(row);
  }
}

function checkAmount(amount: number): void {
  if (!Number.isSafeInteger(amount) || amount < 0)
    throw new RangeError(`the amount is ${amount}, but must be an unsigned integer`);
}

/** A counter that never falls below zero. Value: a number. */
export const boundedCounter: Type<number, BoundedCounterHandle> = leafType({
  name: "boundedCounter",
  item: rowCodec,
  removable: false,
  read: (store) => rows(store).reduce((sum, { added, used }) => sum + added - used, 0),
  open: (type, cursor) => new BoundedCounterHandle(type, cursor),
});

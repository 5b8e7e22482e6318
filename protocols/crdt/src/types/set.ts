/**
 * Sets (Shapiro et al. 2011, §3.3; Bieniusa et al., _An optimized conflict-free replicated set_,
 * 2012, without tombstones).
 *
 * - `set`: add-wins. A removal only removes additions that its replica had merged.
 * - `removeWinsSet`: a removal wins over concurrent additions. It leaves a tombstone, also for an
 *   unknown element, until it is stable.
 * - `growSet`: elements are only added.
 * - `twoPhaseSet`: a removed element can never be added again.
 */

import { type Cursor } from "../causal/cursor.ts";
import { type State } from "../causal/state.ts";
import { type Key, type Node, type Store } from "../causal/stores.ts";
import { type Keyed, number, string } from "../values.ts";
import { noWins } from "./flag.ts";
import { type AnyType, frozen, Handle, presence, Type, hidden, leafType } from "./type.ts";

/** The common part of all sets. */
abstract class AnySetHandle<T> extends Handle<ReadonlySet<T>> {
  protected readonly set: SetType<T, unknown>;

  constructor(type: SetType<T, unknown>, cursor: Cursor) {
    super(type, cursor);
    this.set = type;
  }

  has(element: T): boolean {
    const key = this.set.elements.toKey(element);
    const store = this.cursor.peekNode()?.children.get(key);
    return this.set.isElement(store, this.cursor.state);
  }

  get size(): number {
    let size = 0;
    for (const store of this.cursor.peekNode()?.children.values() ?? []) {
      if (this.set.isElement(store, this.cursor.state)) size += 1;
    }
    return size;
  }

  /** The path of an element's dots. */
  protected at(element: T): Cursor {
    return this.cursor.child(this.set.elements.toKey(element));
  }
}

/**
 * A set type. It stores one leaf per element, and the `member` type decides from that leaf whether the element is in
 * the set.
 */
export class SetType<T, H> extends Type<ReadonlySet<T>, H> {
  readonly leaf = false;
  readonly name: string;
  readonly handle: (cursor: Cursor) => H;
  override readonly collects: boolean;
  readonly elements: Keyed<T>;
  private readonly member: AnyType;

  constructor(
    kind: string,
    elements: Keyed<T>,
    member: AnyType,
    SetHandle: new (type: SetType<T, unknown>, cursor: Cursor) => H,
  ) {
    super();
    this.name = `${kind}(${elements.name})`;
    this.handle = (cursor) => new SetHandle(this, cursor);
    this.elements = elements;
    this.member = member;
    this.collects = member.collects;
  }

  child(_key: Key): AnyType {
    return this.member;
  }

  isKey(key: Key): boolean {
    return typeof key === "string" && this.elements.fromKey(key) !== undefined;
  }

  isElement(store: Store | undefined, state: State): boolean {
    return this.member.isPresent(store, state);
  }

  /** Reads the set. The elements are sorted by key, so that every replica returns the same order. */
  override read(store: Store | undefined, state: State): ReadonlySet<T> {
    const keys: string[] = [];
    for (const [key, child] of (store as Node | undefined)?.children ?? []) {
      if (this.isElement(child, state)) keys.push(key as string);
    }
    return new Set(keys.toSorted().map((key) => this.elements.fromKey(key)!));
  }
}

class GrowSetHandle<T> extends AnySetHandle<T> {
  add(element: T): void {
    if (!this.has(element)) this.at(element).add();
  }
}

class SetHandle<T> extends AnySetHandle<T> {
  add(element: T): void {
    this.at(element).replace();
  }

  /** Removes an element if this replica has it. A concurrent addition survives. */
  remove(element: T): void {
    this.at(element).clear();
  }
}

const removeWinsMember = leafType({ ...noWins, name: "removeWinsMember", open: hidden });

class RemoveWinsSetHandle<T> extends AnySetHandle<T> {
  add(element: T): void {
    this.at(element).replace(true);
  }

  /** Removes an element, even if this replica has not seen it yet. Concurrent additions lose. */
  remove(element: T): void {
    this.at(element).replace(false);
  }
}

/**
 * The leaf of one element in a two-phase set. It is like that of a remove-wins set, but a removal is never
 * garbage-collected.
 */
const twoPhaseMember = leafType({ ...noWins, name: "twoPhaseMember", collects: false, open: hidden });

class TwoPhaseSetHandle<T> extends AnySetHandle<T> {
  /** Adds an element, and returns whether it is in the set now. That is false if it was ever removed. */
  add(element: T): boolean {
    const leaf = this.at(element).peekLeaf();
    if (leaf === undefined) this.at(element).add(true);
    return this.has(element);
  }

  /** Removes an element permanently. Returns whether it was in the set. */
  remove(element: T): boolean {
    if (!this.has(element)) return false;
    this.at(element).replace(false);
    return true;
  }
}

interface Sets<S, N> {
  readonly string: Type<ReadonlySet<string>, S>;
  readonly number: Type<ReadonlySet<number>, N>;
}

/** An add-wins set. Value: a `Set`. */
export const set: Sets<SetHandle<string>, SetHandle<number>> = frozen({
  string: frozen(new SetType("set", string, presence, SetHandle<string>)),
  number: frozen(new SetType("set", number, presence, SetHandle<number>)),
});

/** A remove-wins set. Value: a `Set`. */
export const removeWinsSet: Sets<RemoveWinsSetHandle<string>, RemoveWinsSetHandle<number>> = frozen({
  string: frozen(new SetType("removeWinsSet", string, removeWinsMember, RemoveWinsSetHandle<string>)),
  number: frozen(new SetType("removeWinsSet", number, removeWinsMember, RemoveWinsSetHandle<number>)),
});

/** A set without removals. Value: a `Set`. */
export const growSet: Sets<GrowSetHandle<string>, GrowSetHandle<number>> = frozen({
  string: frozen(new SetType("growSet", string, presence, GrowSetHandle<string>)),
  number: frozen(new SetType("growSet", number, presence, GrowSetHandle<number>)),
});

/** A set in which each element can be removed only once. Value: a `Set`. */
export const twoPhaseSet: Sets<TwoPhaseSetHandle<string>, TwoPhaseSetHandle<number>> = frozen({
  string: frozen(new SetType("twoPhaseSet", string, twoPhaseMember, TwoPhaseSetHandle<string>)),
  number: frozen(new SetType("twoPhaseSet", number, twoPhaseMember, TwoPhaseSetHandle<number>)),
});

/**
 * A list whose elements can be inserted, edited, moved and removed.
 *
 * An element keeps the position of its insertion (`position.ts`). A move writes a new position into a last-writer-wins
 * register (Kleppmann, _Moving elements in list CRDTs_, 2020), so an element that is moved twice concurrently appears
 * only once. A removal wins over a concurrent move. An edit wins over a concurrent removal, as in maps, and the element
 * then returns with only the edited part.
 */

import { type Codec, uint } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import { type State, type Timestamp } from "../causal/state.ts";
import { type Derived, type Key, type Leaf, type Node, type Store } from "../causal/stores.ts";
import { between, elementKey, type Position, type Positioned } from "../position.ts";
import { checkIndex } from "../values.ts";
import { lastOf } from "./register.ts";
import { Sequence } from "./sequence.ts";
import {
  type AnyType,
  frozen,
  Handle,
  type HandleOf,
  presence,
  type Stability,
  Type,
  type ValueOf,
  hidden,
  leafType,
} from "./type.ts";

/**
 * The keys under which a list element stores its parts: the dot of its insertion, its position after a move, and its
 * value.
 */
const PRESENCE = 0;
const MOVED = 1;
export const VALUE = 2;

/** Encodes a move without its milliseconds and its position, which `codec.ts` writes itself. */
const moveCodec: Codec<Timestamp> = {
  write: (writer, move) => uint.write(writer, move.count),
  read: (reader) => ({ ms: 0, count: uint.read(reader), place: undefined }),
};

/** The position to which an element was moved: a last-writer-wins register. */
const moved = leafType({ name: "moved", dated: true, positioned: true, item: moveCodec, read: hidden, open: hidden });

class ElementType extends Type<undefined, undefined> {
  readonly leaf = false;
  readonly name = "element";
  readonly value: AnyType;

  constructor(value: AnyType) {
    super();
    this.value = value;
  }

  child(key: Key): AnyType {
    return key === PRESENCE ? presence : key === MOVED ? moved : this.value;
  }

  isKey(key: Key): boolean {
    return key === PRESENCE || key === MOVED || key === VALUE;
  }

  read(): undefined {
    return undefined;
  }

  handle(): undefined {
    return undefined;
  }

  /** A position alone does not make an element exist: a move does not restore a removed element. */
  override isPresent(store: Store | undefined, state: State): boolean {
    const children = (store as Node | undefined)?.children;
    if (children === undefined) return false;
    if (children.has(PRESENCE)) return true;
    return this.value.isPresent(children.get(VALUE), state);
  }

  override readonly collects = true;

  /**
   * Collects garbage. If an element was moved and concurrently removed, its new position stays behind. This deletes
   * that position, once no concurrent edit can bring the element back.
   */
  override collect(cursor: Cursor, stability: Stability): number {
    const dropped = super.collect(cursor, stability);
    const leaf = cursor.peekNode()?.children.get(MOVED) as Leaf | undefined;
    if (leaf === undefined || !stability.quiet || this.isPresent(cursor.peek(), cursor.state)) return dropped;
    const moves = leaf.dots.length;
    cursor.clear();
    return dropped + moves;
  }
}

/** The cached order of a list's elements. */
interface Order extends Derived {
  readonly elements: Sequence;
  readonly changed: Set<Key>;
}

export class ListHandle<T extends AnyType> extends Handle<readonly ValueOf<T>[]> {
  private readonly list: ListType<T>;

  constructor(type: ListType<T>, cursor: Cursor) {
    super(type, cursor);
    this.list = type;
  }

  get length(): number {
    return this.order()?.elements.length ?? 0;
  }

  /** A handle on the element at an index, to read and edit it. */
  at(index: number): HandleOf<T> {
    return this.elementHandle(this.elementAt(index));
  }

  /** Inserts a new element without content before the one at `index`, or at the end. */
  insert(index: number): HandleOf<T> {
    checkIndex(index, this.length);
    const place = this.placeFor(index);
    const element = this.cursor.child(elementKey(place), place);
    element.child(PRESENCE).add();
    return this.elementHandle(element);
  }

  push(): HandleOf<T> {
    return this.insert(this.length);
  }

  remove(index: number): void {
    this.elementAt(index).clear();
  }

  /** Moves the element at `from` so that its new index is `to`. */
  move(from: number, to: number): void {
    const element = this.elementAt(from);
    checkIndex(to, this.length - 1);
    this.cursor.state.requireTime("a move in a list");
    if (from === to) return;
    const place = this.placeFor(to > from ? to + 1 : to);
    const written = this.cursor.state.wallTime();
    element.child(MOVED).replace({ ...written, place });
  }

  private elementHandle(element: Cursor): HandleOf<T> {
    return this.list.elements.handle(element.child(VALUE)) as HandleOf<T>;
  }

  private elementAt(index: number): Cursor {
    const key = this.order()?.elements.at(index)?.key;
    if (key === undefined) throw new RangeError("the index is out of range");
    const element = this.cursor.peekNode()!.children.get(key) as Node;
    return this.cursor.child(key, element.position);
  }

  /** Creates a position between the elements at `index - 1` and `index`. */
  private placeFor(index: number): Position {
    const elements = this.order()?.elements;
    const { positions, nextDot } = this.cursor.state;
    return positions.intern(between(elements?.at(index - 1)?.place, elements?.at(index)?.place, nextDot));
  }

  private order(): Order | undefined {
    const node = this.cursor.peekNode();
    return node === undefined ? undefined : this.list.order(node, this.cursor.state);
  }
}

export class ListType<T extends AnyType> extends Type<readonly ValueOf<T>[], ListHandle<T>> {
  readonly leaf = false;
  readonly name: string;
  override readonly collects = true;
  override readonly positioned = true;
  readonly elements: T;
  private readonly element: ElementType;

  constructor(elements: T) {
    super();
    if (!elements.removable) throw new TypeError(`${elements.name} cannot be in a list`);
    this.name = `list(${elements.name})`;
    this.elements = elements;
    this.element = frozen(new ElementType(elements));
  }

  child(_key: Key): AnyType {
    return this.element;
  }

  isKey(key: Key): boolean {
    return typeof key === "string";
  }

  read(store: Store | undefined, state: State): readonly ValueOf<T>[] {
    if (store === undefined) return [];
    const { children } = store as Node;
    return this.order(store as Node, state).elements.all.map(({ key }) => {
      const element = children.get(key) as Node;
      return this.elements.read(element.children.get(VALUE), state) as ValueOf<T>;
    });
  }

  handle(cursor: Cursor): ListHandle<T> {
    return new ListHandle(this, cursor);
  }

  /** Returns the current position of the element with this key, or `undefined` if the list has no such element. */
  placeOf(node: Node | undefined, key: Key, state: State): Position | undefined {
    const element = node?.children.get(key) as Node | undefined;
    if (!this.element.isPresent(element, state)) return undefined;
    const leaf = element!.children.get(MOVED) as Leaf | undefined;
    return (lastOf(leaf, state) as Positioned | undefined)?.place ?? element!.position;
  }

  /** Returns the elements in order. The result is cached, and only the elements that have changed are placed again. */
  order(node: Node, state: State): Order {
    let order = node.derived as Order | undefined;
    const placeOf = (key: Key): Position | undefined => this.placeOf(node, key, state);
    if (order === undefined || order.outdated) {
      order = { outdated: false, elements: new Sequence(), changed: new Set() };
      order.elements.update(node.children.keys(), placeOf);
      node.derived = order;
    } else if (order.changed.size > 0) {
      order.elements.update(order.changed, placeOf);
      order.changed.clear();
    }
    return order;
  }
}

/**
 * A list of values of one type. Value: an array.
 *
 * @example
 * const replica = new Replica(list(lww.string), "phone");
 * replica.mutate((steps) => steps.push().set("boil"), Date.now());
 * replica.value; // ["boil"]
 */
export function list<T extends AnyType>(elements: T): ListType<T> {
  return frozen(new ListType(elements));
}

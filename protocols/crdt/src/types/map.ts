/**
 * Maps of other types, to any depth.
 *
 * `map({ … })` has the fields of its schema; `mapOf(type)` has dynamic keys, each with a value of
 * one type. Removing a key only removes the content that the replica had merged. Concurrent edits
 * under the key survive, and the key then exists with these parts only. So an update wins over a
 * concurrent removal, but does not restore removed content.
 */

import { type Cursor } from "../causal/cursor.ts";
import { type State } from "../causal/state.ts";
import { type Key, type Node, type Store } from "../causal/stores.ts";
import { wellFormed } from "../values.ts";
import { type AnyType, frozen, Handle, type HandleOf, presence, type Stability, Type, type ValueOf } from "./type.ts";

export type Fields = { readonly [name: string]: AnyType };
export type FieldValues<F extends Fields> = { readonly [Name in keyof F]: ValueOf<F[Name]> };
export type FieldHandles<F extends Fields> = { readonly [Name in keyof F]: HandleOf<F[Name]> };

/**
 * The key of a dot that lets a map exist while all its fields are empty. It is a number, so it cannot clash with a
 * field name.
 */
const PRESENCE = 0;

export class MapType<F extends Fields> extends Type<FieldValues<F>, FieldHandles<F>> {
  readonly leaf = false;
  readonly name: string;
  override readonly removable: boolean;
  override readonly collects: boolean;
  readonly fields: ReadonlyMap<string, AnyType>;

  constructor(fields: F) {
    super();
    this.fields = new Map(Object.entries(fields));
    const parts = [...this.fields].map(([name, type]) => `${JSON.stringify(name)}:${type.name}`);
    this.name = `map{${parts.toSorted().join(",")}}`;
    this.removable = [...this.fields.values()].every((type) => type.removable);
    this.collects = [...this.fields.values()].some((type) => type.collects);
  }

  child(key: Key): AnyType {
    return key === PRESENCE ? presence : this.fields.get(key as string)!;
  }

  isKey(key: Key): boolean {
    return key === PRESENCE || this.fields.has(key as string);
  }

  read(store: Store | undefined, state: State): FieldValues<F> {
    const children = (store as Node | undefined)?.children;
    const values = [...this.fields].map(([name, type]) => [name, type.read(children?.get(name), state)]);
    return Object.fromEntries(values) as FieldValues<F>;
  }

  handle(cursor: Cursor): FieldHandles<F> {
    const handles = {};
    for (const [name, type] of this.fields) {
      Object.defineProperty(handles, name, { enumerable: true, get: () => type.handle(cursor.child(name)) });
    }
    return handles as FieldHandles<F>;
  }

  /**
   * Collects garbage in the fields that this schema declares. A field that only another release's schema has is left to
   * the replicas that declare it.
   */
  override collect(cursor: Cursor, stability: Stability): number {
    let dropped = 0;
    for (const [name, type] of this.fields) {
      const field = cursor.child(name);
      if (type.collects && field.peek() !== undefined) dropped += type.collect(field, stability);
    }
    return dropped;
  }

  override create(cursor: Cursor): void {
    cursor.child(PRESENCE).replace();
  }
}

/**
 * A map of named fields. Value: an object of the fields' values.
 *
 * A later release of your application may add and drop fields. A field without data reads as empty, and a replica keeps
 * and forwards the data of fields that its schema lacks. A field cannot change its type.
 *
 * @example
 * const replica = new Replica(map({ likes: counter }), "phone");
 * replica.mutate((post) => post.likes.increment());
 * replica.value; // { likes: 1 }
 */
export function map<F extends Fields>(fields: F): MapType<F> {
  return frozen(new MapType(fields));
}

export class MapOfHandle<T extends AnyType> extends Handle<{ readonly [key: string]: ValueOf<T> }> {
  private readonly entries: T;

  constructor(type: MapOfType<T>, cursor: Cursor) {
    super(type, cursor);
    this.entries = type.entries;
  }

  has(key: string): boolean {
    return this.entries.isPresent(this.place(key).peek(), this.cursor.state);
  }

  /** The keys, sorted. */
  keys(): readonly string[] {
    const keys = [...(this.cursor.peekNode()?.children.keys() ?? [])] as string[];
    return keys.filter((key) => this.has(key)).toSorted();
  }

  /** A handle on the value of a key, to read and edit it. An edit creates the key. */
  at(key: string): HandleOf<T> {
    return this.entries.handle(this.place(key)) as HandleOf<T>;
  }

  /** Creates a key. If the values are of a `map` type, the key then exists even while all its fields are empty. */
  create(key: string): HandleOf<T> {
    this.entries.create(this.place(key));
    return this.at(key);
  }

  /** Removes a key, with all content that this replica has seen under it. Concurrent edits survive. */
  remove(key: string): void {
    this.place(key).clear();
  }

  private place(key: string): Cursor {
    return this.cursor.child(wellFormed(key));
  }
}

export class MapOfType<T extends AnyType> extends Type<{ readonly [key: string]: ValueOf<T> }, MapOfHandle<T>> {
  readonly leaf = false;
  readonly name: string;
  override readonly collects: boolean;
  readonly entries: T;

  constructor(entries: T) {
    super();
    if (!entries.removable) throw new TypeError(`${entries.name} cannot be in a map with removable keys`);
    this.entries = entries;
    this.collects = entries.collects;
    this.name = `mapOf(${entries.name})`;
  }

  child(_key: Key): AnyType {
    return this.entries;
  }

  isKey(key: Key): boolean {
    return typeof key === "string";
  }

  /** Reads the map. The keys are sorted, so that every replica returns the same object. */
  read(store: Store | undefined, state: State): { readonly [key: string]: ValueOf<T> } {
    const values: [string, ValueOf<T>][] = [];
    for (const [key, child] of (store as Node | undefined)?.children ?? []) {
      if (!this.entries.isPresent(child, state)) continue;
      values.push([key as string, this.entries.read(child, state) as ValueOf<T>]);
    }
    return Object.fromEntries(values.toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }

  handle(cursor: Cursor): MapOfHandle<T> {
    return new MapOfHandle(this, cursor);
  }
}

/**
 * A map with dynamic keys and values of one type. Value: an object.
 *
 * @example
 * const replica = new Replica(mapOf(counter), "phone");
 * replica.mutate((cart) => cart.at("milk").increment(2));
 * replica.value; // { milk: 2 }
 */
export function mapOf<T extends AnyType>(entries: T): MapOfType<T> {
  return frozen(new MapOfType(entries));
}

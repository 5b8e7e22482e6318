/**
 * How a JSON state is kept in memory. A stored value never changes: a change creates a new version that shares all
 * untouched parts with the old one. So a snapshot is just a reference, and a command can run on a state that is not
 * committed yet.
 *
 * Small arrays and objects are plain ones, and are copied when they change. Large ones are B-trees, so that the cost of
 * a change does not depend on their size. The application never sees the difference.
 */

import { step } from "./long-work.ts";
import { isLeaf, itemAt, search, type Sequence, slice, splice, WIDTH } from "./sequence.ts";

/** A stored array or object. Its items are JSON primitives or further containers. */
export type Container = StoredArray | StoredObject;
export type StoredArray = readonly unknown[] | LargeArray;
export type StoredObject = Readonly<Record<string, unknown>> | LargeObject;

/**
 * A property of a large object. `order` is higher for keys that were added later, because JavaScript lists keys in that
 * order.
 */
export type Entry = readonly [key: string, order: number, value: unknown];

export class LargeArray {
  readonly items: Sequence<unknown>;

  constructor(items: Sequence<unknown>) {
    this.items = items;
  }
}

export class LargeObject {
  /** The properties, sorted by key. */
  readonly entries: Sequence<Entry>;
  /** The `order` of the next new key. */
  readonly nextOrder: number;

  constructor(entries: Sequence<Entry>, nextOrder: number) {
    this.entries = entries;
    this.nextOrder = nextOrder;
  }
}

export function isContainer(value: unknown): value is Container {
  return typeof value === "object" && value !== null;
}

export function isArray(value: unknown): value is StoredArray {
  return Array.isArray(value) || value instanceof LargeArray;
}

/**
 * Converts a JSON value to its in-memory representation, in which large arrays and objects are B-trees. The result may
 * share parts with `json`, which must not change afterwards.
 */
export function fromJson(json: unknown): unknown {
  step();
  if (!isContainer(json)) return json;
  const values: readonly unknown[] = Array.isArray(json) ? json : Object.values(json);
  const stored = values.map(fromJson);
  // Most values are small at every level, and are stored as they are.
  if (values.length <= WIDTH && stored.every((value, at) => value === values[at])) return json;
  if (Array.isArray(json)) return arrayOf(splice([], 0, 0, stored));
  const entries = Object.keys(json).map((key, order): Entry => [key, order, stored[order]]);
  return objectOf(splice([], 0, 0, entries.toSorted(byKey)), entries.length);
}

/** A deep copy of a stored value, made of plain arrays and objects. */
export function toJson(value: unknown): unknown {
  step();
  if (!isContainer(value)) return value;
  if (isArray(value)) return slice(itemsOf(value)).map(toJson);
  if (value instanceof LargeObject)
    return Object.fromEntries(propertiesOf(value).map(([key, item]) => [key, toJson(item)]));
  const copy = { ...value };
  for (const key of Object.keys(copy)) copy[key] = toJson(copy[key]);
  return copy;
}

export function itemsOf(array: StoredArray): Sequence<unknown> {
  return array instanceof LargeArray ? array.items : array;
}

export function arrayOf(items: Sequence<unknown>): StoredArray {
  return isLeaf(items) ? items : new LargeArray(items);
}

/** The object as a {@link LargeObject}, whatever its size. */
export function asLarge(object: StoredObject): LargeObject {
  if (object instanceof LargeObject) return object;
  const entries = Object.entries(object).map(([key, value], order): Entry => [key, order, value]);
  return new LargeObject(splice([], 0, 0, entries.toSorted(byKey)), entries.length);
}

/** Builds an object from these entries. It is a plain object if there are few of them. */
export function objectOf(entries: Sequence<Entry>, nextOrder: number): StoredObject {
  const large = new LargeObject(entries, nextOrder);
  return entries.length > WIDTH ? large : Object.fromEntries(propertiesOf(large));
}

/** The keys and values of an object, in the order in which the keys were added. */
export function propertiesOf(object: StoredObject): readonly (readonly [string, unknown])[] {
  if (!(object instanceof LargeObject)) return Object.entries(object);
  const entries = slice(object.entries).toSorted((a, b) => a[1] - b[1]);
  return entries.map(([key, , value]) => [key, value]);
}

/** The value of a property; undefined if the object has none with this key. */
export function propertyOf(object: StoredObject, key: string): unknown {
  if (object instanceof LargeObject) return find(object, key).entry?.[2];
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/**
 * Returns a new version of an object in which `key` is set to `value`, or is deleted if `value` is undefined. `value`
 * must already be converted by {@link fromJson}.
 */
export function withProperty(object: StoredObject, key: string, value: unknown): StoredObject {
  if (!(object instanceof LargeObject)) {
    // Unlike an assignment, a computed key also works for `__proto__`.
    const copy = { ...object, [key]: value };
    if (value === undefined) Reflect.deleteProperty(copy, key);
    return Object.hasOwn(object, key) || Object.keys(copy).length <= WIDTH ? copy : asLarge(copy);
  }
  const { entries, nextOrder } = object;
  const { index, entry } = find(object, key);
  const inserted: Entry[] = value === undefined ? [] : [[key, entry?.[1] ?? nextOrder, value]];
  return objectOf(splice(entries, index, entry === undefined ? 0 : 1, inserted), nextOrder + 1);
}

/** Returns the index at which a key is or would be inserted, and its entry if it exists. */
function find({ entries }: LargeObject, key: string): { index: number; entry: Entry | undefined } {
  const index = search(entries, (each) => each[0] < key);
  const entry = itemAt(entries, index);
  return { index, entry: entry?.[0] === key ? entry : undefined };
}

function byKey(a: Entry, b: Entry): number {
  return a[0] < b[0] ? -1 : 1;
}

/**
 * A draft is a proxy for a stored value. The application changes it like a plain array or object, and the draft records
 * the edits. Unlike Immer, it copies no arrays or objects, so a command's cost depends on what it reads and writes, and
 * not on the size of the state.
 */

import { jsonCopy } from "@quorate/kernel";

import type { Edit, Path } from "./edits.ts";
import { itemAt, type Sequence } from "./sequence.ts";
import {
  type Container,
  isArray,
  isContainer,
  itemsOf,
  propertiesOf,
  propertyOf,
  type StoredArray,
  type StoredObject,
} from "./stored.ts";

export interface Draft {
  /** The stored value, which the draft never modifies. */
  readonly base: Container;
  /** The proxy that the application reads and modifies. */
  readonly view: object;
  /**
   * Appends to `all` the edits that the application has made through the proxy, relative to `base`.
   * @throws TypeError if JSON would change an assigned value.
   */
  edits(path?: Path, all?: Edit[]): Edit[];
}

/** Reading this key from a proxy returns the draft behind it. */
const DRAFT = Symbol("draft");

export function createDraft(base: Container): Draft {
  return isArray(base) ? new ArrayDraft(base) : new ObjectDraft(base);
}

class ObjectDraft implements Draft, ProxyHandler<object> {
  readonly base: StoredObject;
  readonly view: object = new Proxy({}, this);
  /** The values that were assigned, and the proxies of nested objects and arrays that were read, by key. */
  private readonly values = new Map<string, unknown>();
  /**
   * The keys that were deleted. A key stays in this set even if it is assigned again, because it must then move to the
   * end of the key order, as in a plain object.
   */
  private readonly deleted = new Set<string>();

  constructor(base: StoredObject) {
    this.base = base;
  }

  edits(path: Path = [], all: Edit[] = []): Edit[] {
    for (const key of this.deleted) {
      if (propertyOf(this.base, key) !== undefined) all.push(["delete", path, key]);
    }
    for (const [key, value] of this.values) {
      const original = this.original(key);
      if (isKept(value, original)) draftOf(value)?.edits([...path, key], all);
      else if (value !== undefined) all.push(["set", path, key, copyAt(value, path, key)]);
      else if (original !== undefined) all.push(["delete", path, key]);
    }
    return all;
  }

  get(target: object, key: string | symbol): unknown {
    if (typeof key === "symbol") return key === DRAFT ? this : Reflect.get(target, key);
    if (this.values.has(key)) return this.values.get(key);
    const value = this.original(key);
    if (value === undefined) return key === "__proto__" ? undefined : Reflect.get(target, key);
    return viewOf(value, this.values, key);
  }

  set(_target: object, key: string | symbol, value: unknown): boolean {
    if (typeof key === "symbol") throw new TypeError("JSON does not preserve a symbol as a key");
    this.values.set(key, value);
    return true;
  }

  defineProperty(target: object, key: string | symbol, property: PropertyDescriptor): boolean {
    return "value" in property && this.set(target, key, property.value);
  }

  deleteProperty(_target: object, key: string | symbol): boolean {
    if (typeof key === "symbol") return true;
    this.values.delete(key);
    this.deleted.add(key);
    return true;
  }

  has(target: object, key: string | symbol): boolean {
    return this.isOwn(key) || key in target;
  }

  ownKeys(): string[] {
    const kept = propertiesOf(this.base).filter(([key]) => !this.deleted.has(key));
    // Pass the keys through a plain object, which puts integer keys first, as the application expects.
    return Object.keys(Object.fromEntries([...kept, ...this.values]));
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    return this.isOwn(key) ? propertyWith(this.get(target, key)) : undefined;
  }

  private isOwn(key: string | symbol): boolean {
    return typeof key === "string" && (this.values.has(key) || this.original(key) !== undefined);
  }

  /** The stored value of a key, unless the key was deleted. */
  private original(key: string): unknown {
    return this.deleted.has(key) ? undefined : propertyOf(this.base, key);
  }
}

/** A run of adjacent array elements that have consecutive ids. */
interface Run {
  readonly firstId: number;
  readonly count: number;
}

/**
 * The draft of an array. Each element has an id that stays the same when the element moves: its index in the base
 * array, or a higher number if it was inserted. The current order is a short list of runs of ids, so `shift` and
 * `splice` need not touch the elements that move.
 */
class ArrayDraft implements Draft, ProxyHandler<object> {
  readonly base: StoredArray;
  readonly view: object = new Proxy([], this);
  private readonly items: Sequence<unknown>;
  /**
   * The values that were inserted or assigned, and the proxies of nested containers that were read, by element id.
   */
  private readonly values = new Map<number, unknown>();
  private runs: Run[];
  private length: number;
  /**
   * The id for the next inserted element. We leave a gap of one after the original elements' ids, so that a run of
   * consecutive ids never mixes original and inserted elements.
   */
  private nextId: number;

  constructor(base: StoredArray) {
    this.base = base;
    this.items = itemsOf(base);
    this.length = this.items.length;
    this.runs = [{ firstId: 0, count: this.length }];
    this.nextId = this.length + 1;
  }

  /**
   * Computes the edits from left to right, so that when an edit is applied, the elements before it already have their
   * final indexes.
   */
  edits(path: Path = [], all: Edit[] = []): Edit[] {
    const { items, values } = this;
    const touched = [...values.keys()].filter((id) => id < items.length).toSorted((a, b) => b - a);
    let [index, nextStored] = [0, 0];
    for (const { firstId, count } of this.runs) {
      if (firstId > items.length) {
        for (let at = 0; at < count; at++) addSplice(all, path, index + at, 0, [values.get(firstId + at)]);
      } else {
        addSplice(all, path, index, firstId - nextStored, []);
        nextStored = firstId + count;
        while ((touched.at(-1) ?? Infinity) < nextStored) {
          const id = touched.pop()!;
          // Skip an id that is lower than the next stretch of surviving elements (`firstId`), because its element was
          // removed.
          if (id < firstId) continue;
          const [at, value] = [index + id - firstId, values.get(id)];
          if (isKept(value, itemAt(items, id))) draftOf(value)?.edits([...path, at], all);
          else addSplice(all, path, at, 1, [value]);
        }
      }
      index += count;
    }
    addSplice(all, path, index, items.length - nextStored, []);
    return all;
  }

  get(target: object, key: string | symbol): unknown {
    if (key === DRAFT) return this;
    if (key === "length") return this.length;
    if (indexOf(key) < this.length) return this.element(indexOf(key));
    return MOVING_METHODS.get(key) ?? Reflect.get(target, key);
  }

  set(_target: object, key: string | symbol, value: unknown): boolean {
    const index = indexOf(key === "length" ? String(value) : key);
    if (index === Infinity) throw new TypeError(`JSON does not preserve this ${String(key)} of an array`);
    const length = key === "length" ? index : Math.max(this.length, index + 1);
    if (length < this.length) this.replace(length, this.length - length, 0);
    else if (length > this.length) this.replace(this.length, 0, length - this.length);
    if (key !== "length") this.values.set(this.idAt(index), value);
    return true;
  }

  defineProperty(target: object, key: string | symbol, property: PropertyDescriptor): boolean {
    return "value" in property && this.set(target, key, property.value);
  }

  /** Deleting an element leaves a hole, which is an error unless the command later fills or removes it. */
  deleteProperty(target: object, key: string | symbol): boolean {
    return indexOf(key) >= this.length || this.set(target, key, undefined);
  }

  has(target: object, key: string | symbol): boolean {
    return indexOf(key) < this.length || key in target;
  }

  ownKeys(): string[] {
    return [...Array.from({ length: this.length }, (_, index) => String(index)), "length"];
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    if (key === "length") return { value: this.length, writable: true };
    return indexOf(key) < this.length ? propertyWith(this.get(target, key)) : undefined;
  }

  /** Works like `Array.prototype.splice`. */
  splice(from: number, count: number, inserted: readonly unknown[]): unknown[] {
    const start = clamp(from <= -1 ? this.length + Math.trunc(from) : from, this.length);
    const length = clamp(count, this.length - start);
    const removed = Array.from({ length }, (_, at) => this.element(start + at));
    for (const [at, value] of inserted.entries()) this.values.set(this.nextId + at, value);
    this.replace(start, length, inserted.length);
    return removed;
  }

  /** Replaces `removed` elements by `added` ones with new ids. */
  private replace(start: number, removed: number, added: number): void {
    const runs: Run[] = [];
    this.copyRuns(0, start, runs);
    addRun(runs, this.nextId, added);
    this.copyRuns(start + removed, this.length, runs);
    this.runs = runs;
    this.nextId += added;
    this.length += added - removed;
  }

  private copyRuns(start: number, end: number, into: Run[]): void {
    let offset = 0;
    for (const { firstId, count } of this.runs) {
      const from = Math.max(0, start - offset);
      addRun(into, firstId + from, Math.min(count, end - offset) - from);
      offset += count;
    }
  }

  private element(index: number): unknown {
    const id = this.idAt(index);
    return this.values.has(id) ? this.values.get(id) : viewOf(itemAt(this.items, id), this.values, id);
  }

  private idAt(index: number): number {
    let [at, rest] = [0, index];
    while (rest >= this.runs[at]!.count) rest -= this.runs[at++]!.count;
    return this.runs[at]!.firstId + rest;
  }
}

type Method = (this: unknown[], ...args: unknown[]) => unknown;

/** Replacements for the methods of arrays that would otherwise assign every element that moves. */
const MOVING_METHODS = new Map<string | symbol, Method>([
  moving("shift", (draft) => draft.splice(0, 1, [])[0]),
  moving("unshift", (draft, items) => {
    draft.splice(0, 0, items);
    return draft.get([], "length");
  }),
  moving("splice", (draft, args) => {
    const count = args.length === 1 ? Infinity : Number(args[1]);
    return draft.splice(Number(args[0]), count, args.slice(2));
  }),
]);

function moving(
  name: "shift" | "unshift" | "splice",
  run: (draft: ArrayDraft, args: readonly unknown[]) => unknown,
): [string, Method] {
  const method: Method = function (...args) {
    const draft = draftOf(this);
    return draft instanceof ArrayDraft ? run(draft, args) : Reflect.apply([][name], this, args);
  };
  return [name, method];
}

function addRun(runs: Run[], firstId: number, count: number): void {
  if (count <= 0) return;
  const last = runs.at(-1);
  if (last === undefined || last.firstId + last.count !== firstId) runs.push({ firstId, count });
  else runs[runs.length - 1] = { firstId: last.firstId, count: last.count + count };
}

/**
 * Appends a splice with at most one inserted value to the edits. If it directly continues the previous splice, the two
 * are merged.
 */
function addSplice(
  all: Edit[],
  path: Path,
  start: number,
  removed: number,
  values: readonly [] | readonly [unknown],
): void {
  if (removed === 0 && values.length === 0) return;
  const inserted = values.map((value) => {
    if (value === undefined) throw new TypeError(`${path.join(".")} has no element ${start}`);
    return copyAt(value, path, start);
  });
  const last = all.at(-1);
  if (last?.[0] === "splice" && last[1] === path && last[2] + last[4].length === start) {
    last[4].push(...inserted);
    all[all.length - 1] = ["splice", path, last[2], last[3] + removed, last[4]];
  } else all.push(["splice", path, start, removed, inserted]);
}

/**
 * Returns a stored primitive as it is, and an object or array as a new proxy. The proxy is saved in `views`, so that
 * later reads get the same one.
 */
function viewOf<Key>(value: unknown, views: Map<Key, unknown>, key: Key): unknown {
  if (!isContainer(value)) return value;
  const { view } = createDraft(value);
  views.set(key, view);
  return view;
}

function draftOf(value: unknown): Draft | undefined {
  return (value as { readonly [DRAFT]?: Draft } | null | undefined)?.[DRAFT];
}

/** Whether `value` is still the original stored value or its proxy, and so has not been replaced. */
function isKept(value: unknown, original: unknown): boolean {
  return value !== undefined && (draftOf(value)?.base ?? value) === original;
}

function copyAt(value: unknown, path: Path, key: string | number): unknown {
  return jsonCopy(value, [...path, key].map(String));
}

/** Converts a property key to an array index, or returns Infinity if it is not one. */
function indexOf(key: string | symbol): number {
  const index = typeof key === "string" ? Number(key) >>> 0 : 0;
  return String(index) === key ? index : Infinity;
}

/** Converts a value to a whole number from 0 to `most`, as array methods do with their arguments. */
function clamp(value: number, most: number): number {
  return Math.min(Math.max(Math.trunc(value) || 0, 0), most);
}

function propertyWith(value: unknown): PropertyDescriptor {
  return { value, writable: true, enumerable: true, configurable: true };
}

/**
 * A draft is a proxy for a stored value. The application changes it like a plain array or object, and the draft records
 * the edits. Unlike Immer, it copies no arrays or objects, so a command's cost depends on what it reads and writes, and
 * not on the size of the state.
 *
 * A scan creates a draft for every element, so a draft that is only read has to be cheap.
 */

import { jsonCopy } from "@quorate/kernel";

import { ARRAY_METHODS, ELEMENTS, type Elements } from "./array-methods.ts";
import type { Edit, Path } from "./edits.ts";
import { step } from "./long-work.ts";
import { type Leaf, leafAt, type Sequence } from "./sequence.ts";
import {
  type Container,
  isArray,
  isContainer,
  itemsOf,
  LargeObject,
  propertiesOf,
  propertyOf,
  type StoredArray,
  type StoredObject,
  toJson,
} from "./stored.ts";

/** Reading this key from a proxy returns the draft behind it. */
const DRAFT = Symbol("draft");
/** All proxies share these targets, which no trap lets anybody change. */
const [OBJECT, ARRAY] = [{}, []];

export function createDraft(base: Container, parent?: Draft): Draft {
  return isArray(base) ? new ArrayDraft(base, parent) : new ObjectDraft(base, parent);
}

/**
 * Returns a deep copy of a value that may contain drafts.
 * @throws TypeError if JSON would change the value.
 */
export function plainCopy<T>(value: T, path: readonly string[]): T {
  return jsonCopy(value, path, undefined, copyIfUnchanged);
}

/** Copying the stored value is much faster than reading it through proxies. */
function copyIfUnchanged(value: object): unknown {
  step();
  const draft = draftOf(value);
  return draft === undefined || draft.isChanged ? undefined : toJson(draft.base);
}

export abstract class Draft implements ProxyHandler<object> {
  /** The stored value, which the draft never modifies. */
  abstract readonly base: Container;
  /** The proxy that the application reads and modifies. */
  abstract readonly view: object;
  /** Whether the application has written to this draft, or to one below it. */
  abstract isChanged: boolean;
  protected abstract readonly parent: Draft | undefined;

  /**
   * Appends to `all` the edits that the application has made through the proxy, relative to `base`.
   * @throws TypeError if JSON would change an assigned value.
   */
  abstract edits(path?: Path, all?: Edit[]): Edit[];

  abstract set(target: object, key: string | symbol, value: unknown): boolean;

  defineProperty(target: object, key: string | symbol, property: PropertyDescriptor): boolean {
    return "value" in property && this.set(target, key, property.value);
  }

  preventExtensions(): boolean {
    return false;
  }

  setPrototypeOf(): boolean {
    return false;
  }

  protected change(): void {
    step();
    if (this.isChanged) return;
    this.isChanged = true;
    this.parent?.change();
  }
}

class ObjectDraft extends Draft {
  readonly base: StoredObject;
  readonly view: object = new Proxy(OBJECT, this);
  isChanged = false;
  protected readonly parent: Draft | undefined;
  /** The values that were assigned, and the proxies of nested objects and arrays that were read, by key. */
  private values: Map<string, unknown> | undefined;
  /**
   * The keys that were deleted. A key stays in this set even if it is assigned again, because it must then move to the
   * end of the key order, as in a plain object.
   */
  private deleted: Set<string> | undefined;
  /** The stored properties of a large object whose keys were listed, because each one is then read too. */
  private listed: ReadonlyMap<string, unknown> | undefined;

  constructor(base: StoredObject, parent: Draft | undefined) {
    super();
    this.base = base;
    this.parent = parent;
  }

  edits(path: Path = [], all: Edit[] = []): Edit[] {
    for (const key of this.deleted ?? []) {
      if (propertyOf(this.base, key) !== undefined) all.push(["delete", path, key]);
    }
    for (const [key, value] of this.values ?? []) {
      const original = this.original(key);
      if (isKept(value, original)) addEdits(value, path, key, all);
      else if (value !== undefined) all.push(["set", path, key, copyAt(value, path, key)]);
      else if (original !== undefined) all.push(["delete", path, key]);
    }
    return all;
  }

  get(target: object, key: string | symbol): unknown {
    if (typeof key === "symbol") return key === DRAFT ? this : Reflect.get(target, key);
    if (this.values?.has(key) === true) return this.values.get(key);
    const value = this.original(key);
    if (value === undefined) return key === "__proto__" ? undefined : Reflect.get(target, key);
    if (!isContainer(value)) return value;
    const { view } = createDraft(value, this);
    (this.values ??= new Map()).set(key, view);
    return view;
  }

  set(_target: object, key: string | symbol, value: unknown): boolean {
    if (typeof key === "symbol") throw new TypeError("JSON does not preserve a symbol as a key");
    this.change();
    (this.values ??= new Map()).set(key, value);
    return true;
  }

  deleteProperty(_target: object, key: string | symbol): boolean {
    if (typeof key === "symbol") return true;
    this.change();
    this.values?.delete(key);
    (this.deleted ??= new Set()).add(key);
    return true;
  }

  has(target: object, key: string | symbol): boolean {
    return this.isOwn(key) || key in target;
  }

  ownKeys(): string[] {
    if (this.base instanceof LargeObject) this.listed ??= new Map(propertiesOf(this.base));
    // Pass the keys through a plain object, which puts integer keys first, as the application expects.
    const keys: Record<string, true> = Object.create(null);
    for (const key of this.listed?.keys() ?? Object.keys(this.base))
      if (this.deleted?.has(key) !== true) keys[key] = true;
    for (const key of this.values?.keys() ?? []) keys[key] = true;
    return Object.keys(keys);
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    return this.isOwn(key) ? propertyWith(this.get(target, key)) : undefined;
  }

  private isOwn(key: string | symbol): boolean {
    return typeof key === "string" && (this.values?.has(key) === true || this.original(key) !== undefined);
  }

  /** The stored value of a key, unless the key was deleted. */
  private original(key: string): unknown {
    step();
    if (this.deleted?.has(key) === true) return undefined;
    return this.listed === undefined ? propertyOf(this.base, key) : this.listed.get(key);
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
class ArrayDraft extends Draft implements Elements {
  readonly base: StoredArray;
  readonly view: object = new Proxy(ARRAY, this);
  isChanged = false;
  length: number;
  protected readonly parent: Draft | undefined;
  private readonly items: Sequence<unknown>;
  /**
   * The values that were inserted or assigned, and the proxies of nested containers that were read, by element id. This
   * is a sparse array, because a scan fills that much faster than a map.
   */
  private readonly values: unknown[] = [];
  /** The ids for which `values` has an entry. Walking that sparse array instead would take time for each gap. */
  private readonly ids: number[] = [];
  /** The leaf of the last element that was read, which a scan needs again for the next one. */
  private leaf: Leaf<unknown> | undefined;
  private runs: Run[];
  /**
   * The id for the next inserted element. We leave a gap of one after the original elements' ids, so that a run of
   * consecutive ids never mixes original and inserted elements.
   */
  private nextId: number;

  constructor(base: StoredArray, parent: Draft | undefined) {
    super();
    this.base = base;
    this.parent = parent;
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
    const touched = this.ids.filter((id) => id < items.length).toSorted((a, b) => b - a);
    let [index, nextStored] = [0, 0];
    for (const { firstId, count } of this.runs) {
      if (firstId > items.length) {
        for (let at = 0; at < count; at++) addSplice(all, path, index + at, 0, [values[firstId + at]]);
      } else {
        addSplice(all, path, index, firstId - nextStored, []);
        nextStored = firstId + count;
        while ((touched.at(-1) ?? Infinity) < nextStored) {
          const id = touched.pop()!;
          // Skip an id that is lower than the next stretch of surviving elements (`firstId`), because its element was
          // removed.
          if (id < firstId) continue;
          const [at, value] = [index + id - firstId, values[id]];
          if (isKept(value, this.original(id))) addEdits(value, path, at, all);
          else addSplice(all, path, at, 1, [value]);
        }
      }
      index += count;
    }
    addSplice(all, path, index, items.length - nextStored, []);
    return all;
  }

  get(target: object, key: string | symbol): unknown {
    if (key === DRAFT || key === ELEMENTS) return this;
    if (key === "length") return this.length;
    const index = indexOf(key);
    return index < this.length ? this.element(index) : (ARRAY_METHODS.get(key) ?? Reflect.get(target, key));
  }

  set(_target: object, key: string | symbol, value: unknown): boolean {
    const index = indexOf(key === "length" ? String(value) : key);
    if (index === Infinity) throw new TypeError(`JSON does not preserve this ${String(key)} of an array`);
    this.change();
    const length = key === "length" ? index : Math.max(this.length, index + 1);
    if (length < this.length) this.replace(length, this.length - length, 0);
    else if (length > this.length) this.replace(this.length, 0, length - this.length);
    if (key !== "length") this.keep(this.idAt(index), value);
    return true;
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

  splice(from: number, count: number, inserted: readonly unknown[]): unknown[] {
    this.change();
    const start = clamp(from <= -1 ? this.length + Math.trunc(from) : from, this.length);
    const length = clamp(count, this.length - start);
    const removed = Array.from({ length }, (_, at) => this.element(start + at));
    for (const [at, value] of inserted.entries()) this.keep(this.nextId + at, value);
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

  element(index: number): unknown {
    const id = this.idAt(index);
    if (id in this.values) return this.values[id];
    const value = this.original(id);
    return isContainer(value) ? this.keep(id, createDraft(value, this).view) : value;
  }

  private keep(id: number, value: unknown): unknown {
    if (!(id in this.values)) this.ids.push(id);
    return (this.values[id] = value);
  }

  /** The stored element with this id. It is undefined for a hole that a longer `length` has added. */
  private original(id: number): unknown {
    step();
    if (id >= this.items.length) return undefined;
    let { leaf } = this;
    if (leaf === undefined || id < leaf.start || id >= leaf.start + leaf.items.length)
      this.leaf = leaf = leafAt(this.items, id);
    return leaf.items[id - leaf.start];
  }

  private idAt(index: number): number {
    let [at, rest] = [0, index];
    while (rest >= this.runs[at]!.count) rest -= this.runs[at++]!.count;
    return this.runs[at]!.firstId + rest;
  }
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

/** Appends the edits below a value that has stayed in its place. */
function addEdits(value: unknown, path: Path, key: string | number, all: Edit[]): void {
  const draft = draftOf(value);
  if (draft?.isChanged === true) draft.edits([...path, key], all);
}

function draftOf(value: unknown): Draft | undefined {
  return (value as { readonly [DRAFT]?: Draft } | null | undefined)?.[DRAFT];
}

/** Whether `value` is still the original stored value or its proxy, and so has not been replaced. */
function isKept(value: unknown, original: unknown): boolean {
  return value !== undefined && (draftOf(value)?.base ?? value) === original;
}

function copyAt(value: unknown, path: Path, key: string | number): unknown {
  return plainCopy(value, [...path, key].map(String));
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

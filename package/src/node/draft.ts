/**
 * A view of a JSON value that can be changed like the value, but only records the changes. It copies no container, as
 * Immer would: the cost of a command depends on what it reads and writes, not on the size of the state.
 */

import { jsonCopy } from "@quorate/kernel";

import { type Change, type Container, type Path, propertyWith } from "./json.ts";

/** The key under which a view returns its draft. */
const DRAFT = Symbol("draft");

export class Draft<T extends object = object> implements ProxyHandler<object> {
  readonly view: T;
  private readonly base: Container;
  /** Assigned values, and the views of containers that were read. */
  private readonly values = new Map<string, unknown>();
  /** Deleted keys. They stay here after another assignment, which makes them the last keys. */
  private readonly deleted = new Set<string>();
  /** Undefined for an object. */
  private length: number | undefined;

  /** @param base - Must not change while the draft is used. */
  constructor(base: T) {
    // The view has the properties of the base.
    this.base = base as Container;
    this.length = Array.isArray(base) ? base.length : undefined;
    this.view = new Proxy(Array.isArray(base) ? [] : {}, this) as T;
  }

  /** The changes that make the base equal to the view. @throws TypeError if JSON would change an assigned value. */
  changes(path: Path = [], all: Change[] = []): Change[] {
    const { base, values, deleted, length } = this;
    if (length !== undefined) return this.arrayChanges(length, path, all);
    for (const key of deleted) all.push(["delete", path, key]);
    for (const [key, value] of values) {
      if (value === undefined) all.push(["delete", path, key]);
      else if (deleted.has(key) || !this.isKept(value, base[key])) {
        all.push(["set", path, key, jsonCopy(value, [...path, key])]);
      } else draftOf(value)?.changes([...path, key], all);
    }
    return all;
  }

  get(target: object, key: string | symbol): unknown {
    if (typeof key === "symbol") return key === DRAFT ? this : Reflect.get(target, key);
    if (this.isLength(key)) return this.length;
    if (this.values.has(key)) return this.values.get(key);
    if (!this.isOwn(key)) return key === "__proto__" ? undefined : Reflect.get(target, key);
    const value = this.base[key];
    if (typeof value !== "object" || value === null) return value;
    const { view } = new Draft(value);
    this.values.set(key, view);
    return view;
  }

  set(target: object, key: string | symbol, value: unknown): boolean {
    if (typeof key === "symbol") throw new TypeError("JSON does not preserve a symbol as a key");
    if (this.length !== undefined) {
      const index = Number(key === "length" ? value : key);
      if (index >>> 0 !== index)
        throw new TypeError(`JSON does not preserve this ${key} of an array`);
      if (key === "length") {
        while (this.length > index) this.deleteProperty(target, String(--this.length));
        this.length = index;
        return true;
      }
      this.length = Math.max(this.length, index + 1);
    }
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

  ownKeys(target: object): (string | symbol)[] {
    const kept = Object.keys(this.base).filter((key) => !this.deleted.has(key));
    // An object sorts the keys that are integers.
    const keys = Object.fromEntries([...kept, ...this.values.keys()].map((key) => [key, true]));
    return [...Object.keys(keys), ...Reflect.ownKeys(target)];
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    if (this.isLength(key)) return { value: this.length, writable: true };
    return this.isOwn(key) ? propertyWith(this.get(target, key)) : undefined;
  }

  private isLength(key: string | symbol): boolean {
    return key === "length" && this.length !== undefined;
  }

  private isOwn(key: string | symbol): boolean {
    if (typeof key === "symbol") return false;
    return this.values.has(key) || (!this.deleted.has(key) && Object.hasOwn(this.base, key));
  }

  /** Whether a value of the view stands for a value of the base. */
  private isKept(value: unknown, original: unknown): boolean {
    return value !== undefined && (draftOf(value)?.base ?? value) === original;
  }

  /** One splice from the first to the last replaced element, so that `shift` does not write the whole array. */
  private arrayChanges(length: number, path: Path, all: Change[]): Change[] {
    const { base, values } = this;
    const at = (index: number): unknown => this.get([], String(index));
    const growth = length - Number(base["length"]);
    let start = Math.min(length, length - growth);
    let end = growth === 0 ? 0 : length;
    for (const key of [...this.deleted, ...values.keys()]) {
      const index = Number(key);
      if (index >= length || this.isKept(values.get(key), base[key])) continue;
      [start, end] = [Math.min(start, index), Math.max(end, index + 1)];
    }
    while (end > start + Math.max(0, growth) && this.isKept(at(end - 1), base[end - 1 - growth]))
      end--;
    if (growth !== 0 || end > start) {
      const inserted: unknown[] = [];
      for (let index = start; index < end; index++) {
        if (at(index) === undefined)
          throw new TypeError(`${path.join(".")} has no element ${index}`);
        inserted.push(jsonCopy(at(index), [...path, String(index)]));
      }
      all.push(["splice", path, start, end - start - growth, inserted]);
    }
    for (const [key, value] of values) {
      if (Number(key) < start || Number(key) >= end) draftOf(value)?.changes([...path, key], all);
    }
    return all;
  }
}

function draftOf(value: unknown): Draft | undefined {
  return (value as { readonly [DRAFT]?: Draft } | null | undefined)?.[DRAFT];
}

/**
 * The replicated data types that an application uses: counters, sets, registers and presence. Their reads and writes
 * are local and synchronous.
 */

import { jsonCopy } from "@quorate/kernel";
import {
  type Collection,
  collectionOf,
  DATA_TYPES,
  type Entry,
  nameOf,
  typeOf,
} from "@quorate/mesh";

import { MeshError } from "./errors.ts";
import type { LocalMember } from "./local-member.ts";

export type Json =
  | null
  | boolean
  | number
  | string
  | readonly Json[]
  | { readonly [key: string]: Json };

const KEY_BYTES = 1024;
const VALUE_BYTES = 64 << 10;

/**
 * Validates a name or a key, and returns it.
 * @throws TypeError, or MeshError `tooLarge`.
 */
export function checkKey(what: string, key: string): string {
  if (typeof key !== "string" || /\p{Surrogate}/u.test(key)) {
    throw new TypeError(`${what} must be a string without unpaired surrogates`);
  }
  return checkSize(what, key, KEY_BYTES);
}

function checkSize(what: string, text: string, limit: number): string {
  const bytes = Buffer.byteLength(text);
  if (bytes <= limit) return text;
  throw new MeshError("tooLarge", `${what} has ${bytes} bytes, and the limit is ${limit}`);
}

/** A handle to one named value on the local member. All data types read and write through it. */
export class NamedValue {
  readonly member: LocalMember;
  readonly collection: Collection;

  constructor(member: LocalMember, collection: Collection) {
    this.member = member;
    this.collection = collection;
  }

  get keys(): ReadonlyMap<string, readonly Entry[]> {
    return this.member.node.replica.store.keys(this.collection);
  }

  /** Returns an error if this name already holds data of another type. */
  conflict(): MeshError | undefined {
    const [type, name] = [typeOf(this.collection), nameOf(this.collection)];
    const { store } = this.member.node.replica;
    const other = DATA_TYPES.find((each) => each !== type && store.has(collectionOf(each, name)));
    if (other === undefined) return undefined;
    return new MeshError(
      "wrongType",
      `"${name}" is a ${other} and is used as a ${type}: choose another name`,
    );
  }

  /**
   * Checks that the name is not already used by another data type. If two members have concurrently given the name
   * different types, both types stay usable.
   * @throws MeshError `wrongType`
   */
  checkType(): void {
    const conflict = this.member.node.replica.store.has(this.collection)
      ? undefined
      : this.conflict();
    if (conflict !== undefined) throw conflict;
  }

  write(key: string, value: string | undefined): void {
    this.checkType();
    this.member.write({ type: "write", collection: this.collection, key, value });
  }

  encode(value: unknown): string {
    const name = nameOf(this.collection);
    if (value === undefined) throw new TypeError(`the value of "${name}" is undefined`);
    return checkSize(
      `the value of "${name}"`,
      JSON.stringify(jsonCopy(value, [name])),
      VALUE_BYTES,
    );
  }
}

/** A replicated counter to which every member can add. */
export class MeshCounter {
  private readonly place: NamedValue;

  /** @internal */
  constructor(place: NamedValue) {
    this.place = place;
  }

  /** The sum of the increments that have reached this member. It starts at 0. */
  get value(): number {
    return this.place.member.node.replica.store.count(this.place.collection);
  }

  /**
   * Adds an integer, which may be negative.
   *
   * @throws RangeError for a fraction, or a sum beyond 2^53.
   * @example
   * mesh.counter("stock").increment(-3);
   */
  increment(amount: number = 1): void {
    if (!Number.isSafeInteger(amount) || !Number.isSafeInteger(this.value + amount)) {
      throw new RangeError(`a counter takes integers with a sum below 2^53, not ${String(amount)}`);
    }
    this.place.checkType();
    this.place.member.write({ type: "increment", collection: this.place.collection, amount });
  }
}

/** A set of strings of up to 1 KiB each. An add wins over a concurrent delete. */
export class MeshSet {
  private readonly place: NamedValue;

  /** @internal */
  constructor(place: NamedValue) {
    this.place = place;
  }

  get size(): number {
    return this.place.keys.size;
  }

  /** The elements, sorted. */
  get values(): string[] {
    return [...this.place.keys.keys()].toSorted();
  }

  /**
   * @example
   * if (mesh.set("beta-users").has("u7")) showNewEditor();
   */
  has(element: string): boolean {
    return this.place.keys.has(element);
  }

  /**
   * @throws MeshError `tooLarge`
   * @example
   * mesh.set("beta-users").add("u7");
   */
  add(element: string): void {
    this.place.write(checkKey("an element", element), "");
  }

  /**
   * Removes an element by undoing the adds that have reached this member. Returns whether the element was there.
   * @example
   * mesh.set("beta-users").delete("u7");
   */
  delete(element: string): boolean {
    const wasThere = this.has(element);
    this.place.write(element, undefined);
    return wasThere;
  }
}

/** A JSON value of up to 64 KiB. Concurrent writes stay as siblings until a later write replaces them. */
export class MeshRegister<T = Json> {
  private readonly place: NamedValue;

  /** @internal */
  constructor(place: NamedValue) {
    this.place = place;
  }

  /**
   * Copies of the register's current values (its siblings), in the same order on all members. The list is empty before
   * the first write, and has several values after concurrent writes.
   */
  get values(): T[] {
    return sorted(this.place.keys.get("") ?? []).map(({ value }) => JSON.parse(value) as T);
  }

  /**
   * Replaces all values that this member currently has. To resolve a conflict, read `values` and call `set` without an
   * `await` in between.
   * @throws TypeError for a value that JSON would change; MeshError `tooLarge`.
   * @example
   * const cart = mesh.register("cart/7");
   * cart.set(Object.assign({}, ...cart.values, { pens: 3 }));
   */
  set(value: T): void {
    this.place.write("", this.place.encode(value));
  }

  /**
   * Removes all values that this member currently has. They leave no tombstones in memory.
   * @example
   * mesh.register("cart/7").delete();
   */
  delete(): void {
    this.place.write("", undefined);
  }
}

/** One entry in a presence list. */
export interface Tracked<T = Json> {
  readonly key: string;
  readonly value: T;
  /** The name of the member that tracks this key. */
  readonly member: string;
}

/**
 * A presence list, such as the users in a room. A key is listed only while the process that tracks it is a member of
 * the mesh.
 */
export class MeshPresence<T = Json> {
  private readonly place: NamedValue;

  /** @internal */
  constructor(place: NamedValue) {
    this.place = place;
  }

  /** All entries, sorted by key. A key that several members track appears once for each of them. */
  get list(): Tracked<T>[] {
    const { members } = this.place.member.node;
    return sorted([...this.place.keys.values()].flat()).flatMap(({ key, value, dot }) => {
      const member = members.get(dot.actor)?.name;
      return member === undefined ? [] : [{ key, value: JSON.parse(value) as T, member }];
    });
  }

  /**
   * Lists a key with a JSON value of up to 64 KiB, or replaces this member's value for it.
   *
   * @throws TypeError for a value that JSON would change; MeshError `tooLarge`.
   * @example
   * mesh.presence("room/1").track("u7", { typing: false });
   */
  track(key: string, value: T): void {
    this.place.write(checkKey("a key", key), this.place.encode(value));
  }

  /**
   * Removes this member's entry for a key. Other members' entries stay. After `leave`, which removes all of this
   * member's entries, it does nothing.
   * @example
   * socket.on("close", () => mesh.presence("room/1").untrack("u7"));
   */
  untrack(key: string): void {
    if (this.place.member.closed === undefined) this.place.write(key, undefined);
  }
}

function sorted(entries: readonly Entry[]): readonly Entry[] {
  return entries.toSorted(
    (a, b) =>
      compare(a.key, b.key) || compare(a.dot.actor, b.dot.actor) || a.dot.counter - b.dot.counter,
  );
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

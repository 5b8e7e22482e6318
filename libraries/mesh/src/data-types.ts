/**
 * The replicated data types that an application uses: counters, sets, registers and presence. Their reads and writes
 * are local and synchronous.
 */

import { VersionVector } from "@quorate/clocks";
import { checkOptionNames, type Json, jsonCopy, type OptionNames, refuseOptions, shownValue } from "@quorate/kernel";
import {
  type Collection,
  collectionOf,
  DATA_TYPES,
  type Entry,
  nameOf,
  NEVER,
  type Store,
  typeOf,
} from "@quorate/mesh";

import { MeshError } from "./errors.ts";
import type { LocalMember } from "./local-member.ts";

export type { Json } from "@quorate/kernel";

/** Options of a write. */
export interface MeshWriteOptions {
  /**
   * The time to live, in milliseconds. After it the value is no longer read, and all members free its memory. Each
   * member goes by its own clock, so keep the clocks synchronised. By default, a value stays until it is deleted.
   */
  readonly ttlMs?: number | undefined;
}

const WRITE_OPTIONS: OptionNames<MeshWriteOptions> = { ttlMs: true };
const KEY_BYTES = 1024;
const VALUE_BYTES = 64 << 10;

/**
 * Validates a name or a key, and returns it.
 * @throws TypeError, or RangeError if it is too long.
 */
export function checkKey(what: string, key: string): string {
  if (typeof key !== "string" || /\p{Surrogate}/u.test(key)) {
    throw new TypeError(`${what} must be a string without unpaired surrogates`);
  }
  return checkSize(what, key, KEY_BYTES);
}

/** The names of Quorate's own data begin with this character. Applications neither see nor change that data. */
export const RESERVED = "\0";

/**
 * Validates the name of an application's value, and returns it.
 * @throws TypeError, or RangeError if it is too long.
 */
export function checkName(name: string): string {
  if (checkKey("a name", name).startsWith(RESERVED)) throw new TypeError("a name must not begin with a NUL character");
  return name;
}

/** Validates a key that is only looked up. It may have any length, because it is then simply not found. */
export function checkString(what: string, key: string): string {
  if (typeof key !== "string") throw new TypeError(`${what} must be a string`);
  return key;
}

function checkSize(what: string, text: string, limit: number): string {
  const bytes = Buffer.byteLength(text);
  if (bytes <= limit) return text;
  throw new RangeError(`${what} has ${bytes} bytes, and the limit is ${limit}`);
}

/**
 * Validates the options of a write, and returns the time of day at which its value expires.
 * @throws TypeError or RangeError
 */
function expiryOf(options: MeshWriteOptions | undefined): number {
  if (options === undefined) return NEVER;
  checkOptionNames(options, WRITE_OPTIONS);
  const { ttlMs } = options;
  if (ttlMs === undefined) return NEVER;
  if (typeof ttlMs !== "number") throw new TypeError(`ttlMs is ${shownValue(ttlMs)}, but must be a number`);
  const expiresMs = Date.now() + Math.ceil(ttlMs);
  if (ttlMs > 0 && Number.isSafeInteger(expiresMs)) return expiresMs;
  throw new RangeError(`ttlMs must be a positive, finite number of milliseconds, not ${String(ttlMs)}`);
}

/** A handle to one named value on the local member. All data types read and write through it. */
export class NamedValue {
  readonly member: LocalMember;
  readonly collection: Collection;

  constructor(member: LocalMember, collection: Collection) {
    this.member = member;
    this.collection = collection;
  }

  get store(): Store {
    return this.member.node.replica.store;
  }

  /** Whether a read would find anything. A presence entry counts only while the member that tracks it is reachable. */
  get hasData(): boolean {
    const { store, collection } = this;
    if (typeOf(collection) !== "presence") return store.has(collection, Date.now());
    return store.hasTracked(collection, this.member.node.members.keys(), Date.now());
  }

  /** The keys that have not expired, sorted. */
  get keys(): string[] {
    return this.store.keys(this.collection, Date.now()).toSorted();
  }

  /**
   * The time of day at which the last entry of a counter or a register expires. It is the present time if there is no
   * entry, and `Infinity` if some entry never expires.
   */
  get expiresAt(): number {
    const expiresMs = this.at("").at(-1)?.expiresMs ?? Date.now();
    return expiresMs === NEVER ? Infinity : expiresMs;
  }

  /** The entries of one key that have not expired. */
  at(key: string): readonly Entry[] {
    return this.store.at(this.collection, key, Date.now());
  }

  /** Returns an error if this name already holds data of another type. */
  conflict(): MeshError | undefined {
    const [type, name] = [typeOf(this.collection), nameOf(this.collection)];
    const other = DATA_TYPES.find(
      (each) => each !== type && new NamedValue(this.member, collectionOf(each, name)).hasData,
    );
    if (other === undefined) return undefined;
    return new MeshError("wrongType", `"${name}" is a ${other} and is used as a ${type}: choose another name`);
  }

  /**
   * Checks that the name is not already used by another data type. If two members have concurrently given the name
   * different types, both types stay usable.
   * @throws MeshError `wrongType`
   */
  checkType(): void {
    const conflict = this.hasData ? undefined : this.conflict();
    if (conflict !== undefined) throw conflict;
  }

  write(key: string, value: string | undefined, options?: MeshWriteOptions): void {
    const expiresMs = expiryOf(options);
    this.checkType();
    this.member.write({ type: "write", collection: this.collection, key, value, expiresMs });
  }

  /** Deletes all keys, whichever member wrote them. */
  clear(): void {
    const { collection, member } = this;
    if (member.closed !== undefined) throw member.closed;
    for (const key of this.store.keys(collection)) member.write({ type: "delete", collection, key });
  }

  encode(value: unknown): string {
    const name = nameOf(this.collection);
    if (value === undefined) throw new TypeError(`the value of "${name}" is undefined`);
    return checkSize(`the value of "${name}"`, jsonOf(value, name), VALUE_BYTES);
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
    return this.place.store.count(this.place.collection, Date.now());
  }

  /**
   * When the counter returns to 0, in milliseconds since 1970. It is `Infinity` if the counter does not expire, and the
   * present time if the counter has no increments.
   */
  get expiresAt(): number {
    return this.place.expiresAt;
  }

  /**
   * Adds an integer, which may be negative.
   *
   * The first increment with `ttlMs` opens a window. Later increments, on any member, do not extend it: they expire
   * together with the first one, as a fixed-window rate limit needs. Earlier increments without `ttlMs` stay.
   * @throws RangeError for a fraction, or a sum beyond 2^53.
   * @example
   * mesh.counter("stock").increment(-3);
   * mesh.counter("hits/10.0.0.7").increment(1, { ttlMs: 60_000 });
   */
  increment(amount: number = 1, options?: MeshWriteOptions): void {
    if (typeof amount !== "number") throw new TypeError(`the amount is ${shownValue(amount)}, but must be a number`);
    if (!Number.isSafeInteger(amount) || !Number.isSafeInteger(this.value + amount)) {
      throw new RangeError(`a counter takes integers with a sum below 2^53, not ${String(amount)}`);
    }
    this.place.checkType();
    const { member, collection } = this.place;
    const expiresMs = expiryOf(options);
    member.write({ type: "increment", collection, amount, nowMs: Date.now(), expiresMs });
  }

  /**
   * Resets the counter to 0 and frees its memory on all members. Increments that other members make before the delete
   * reaches them are deleted too.
   * @example
   * mesh.counter("visits").delete();
   */
  delete(): void {
    this.place.clear();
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
    return this.place.store.size(this.place.collection, Date.now());
  }

  /** The elements, sorted. */
  get values(): string[] {
    return this.place.keys;
  }

  /**
   * @example
   * if (mesh.set("beta-users").has("u7")) showNewEditor();
   */
  has(element: string): boolean {
    return this.place.at(checkString("an element", element)).length > 0;
  }

  /**
   * Adds an element. `ttlMs` applies to this element, and adding it again replaces its time to live.
   * @throws RangeError for an element of more than 1 KiB.
   * @example
   * mesh.set("beta-users").add("u7");
   * mesh.set("revoked").add("token-1", { ttlMs: 3_600_000 });
   */
  add(element: string, options?: MeshWriteOptions): void {
    this.place.write(checkKey("an element", element), "", options);
  }

  /**
   * Removes an element by undoing the adds that have reached this member. Returns whether the element was there.
   * @example
   * mesh.set("beta-users").delete("u7");
   */
  delete(element: string, ...more: never[]): boolean {
    refuseOptions(more, "a removal is immediate, and does not expire");
    const wasThere = this.has(element);
    this.place.write(element, undefined);
    return wasThere;
  }

  /**
   * Removes all elements that this member currently has.
   * @example
   * mesh.set("beta-users").clear();
   */
  clear(): void {
    this.place.clear();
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
   * the first write. After concurrent writes it has several values, and the latest by its writer's clock comes first.
   */
  get values(): T[] {
    // The cast is safe because `set` stores each value together with its time.
    const siblings = byWriter(this.place.at("")).map(({ value }) => JSON.parse(value) as [writtenMs: number, value: T]);
    return siblings.toSorted(([a], [b]) => b - a).map(([, value]) => value);
  }

  /**
   * When the register becomes empty, in milliseconds since 1970. It is `Infinity` if a value does not expire, and the
   * present time if the register is already empty.
   */
  get expiresAt(): number {
    return this.place.expiresAt;
  }

  /**
   * Replaces all values that this member currently has, and their time to live. To resolve a conflict, read `values`
   * and call `set` without an `await` in between.
   * @throws TypeError for a value that JSON would change; RangeError if it is too large.
   * @example
   * const cart = mesh.register("cart/7");
   * cart.set(Object.assign({}, ...cart.values, { pens: 3 }));
   */
  set(value: T, options?: MeshWriteOptions): void {
    this.place.write("", `[${Date.now()},${this.place.encode(value)}]`, options);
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
    const { store, member, collection } = this.place;
    const keys = new Set<string>();
    for (const actor of member.node.members.keys()) {
      for (const key of store.trackedBy(actor).get(collection) ?? []) keys.add(key);
    }
    return [...keys].toSorted().flatMap((key) => this.get(key));
  }

  /**
   * Returns the entries of one key, one for each member that tracks it. It does not read the other keys.
   * @example
   * const isOnline = mesh.presence("room/1").get("u7").length > 0;
   */
  get(key: string): Tracked<T>[] {
    const { members } = this.place.member.node;
    return byWriter(this.place.at(checkString("a key", key))).flatMap(({ value, dot }) => {
      const member = members.get(dot.actor)?.name;
      return member === undefined ? [] : [{ key, value: JSON.parse(value) as T, member }];
    });
  }

  /**
   * Lists a key with a JSON value of up to 64 KiB, or replaces this member's value for it. With `ttlMs`, the entry
   * disappears unless you track it again in time.
   * @throws TypeError for a value that JSON would change; RangeError if it is too large.
   * @example
   * mesh.presence("room/1").track("u7", { typing: false });
   */
  track(key: string, value: T, options?: MeshWriteOptions): void {
    this.place.write(checkKey("a key", key), this.place.encode(value), options);
  }

  /**
   * Removes this member's entry for a key. Other members' entries stay. After `close`, which removes all of this
   * member's entries, it does nothing.
   * @example
   * socket.on("close", () => mesh.presence("room/1").untrack("u7"));
   */
  untrack(key: string, ...more: never[]): void {
    refuseOptions(more, "a removal is immediate, and does not expire");
    checkString("a key", key);
    if (this.place.member.closed === undefined) this.place.write(key, undefined);
  }

  /**
   * Removes all entries that this member currently has, also those that other members track.
   * @example
   * mesh.presence("room/1").clear();
   */
  clear(): void {
    this.place.clear();
  }
}

function byWriter(entries: readonly Entry[]): readonly Entry[] {
  return entries.toSorted((a, b) => compare(a.dot.actor, b.dot.actor) || a.dot.counter - b.dot.counter);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/**
 * Returns a value as JSON text. A replica's version is the one class that may occur in it, because `encode` takes its
 * JSON form too.
 * @throws TypeError if JSON would change the value in another way. The message begins with `name`.
 */
export function jsonOf(value: unknown, name: string): string {
  return JSON.stringify(jsonCopy(value, [name], VersionVector));
}

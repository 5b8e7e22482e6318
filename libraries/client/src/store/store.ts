/**
 * The few operations that PostgreSQL and memory provide. store-backend.ts builds the client's whole `Backend` on them,
 * so a unit test on `memory://` runs nearly the same code as production. Each operation is atomic, and its request and
 * answer are plain JSON.
 *
 * A store has keys, a short history of their changes, and leases. A lease with a name is an entry in that lock's queue
 * (../queue.ts).
 */

import { QuorateError } from "@quorate/calls";
import type { Mode } from "@quorate/kernel/lock-queue";
import type { QueryOptions } from "@quorate/postgres/database";

import type { Keys } from "../keys.ts";
import type { ClusterMember, Committed } from "../backend.ts";

/** Bytes in hexadecimal. Such texts sort as their bytes do, and need no quoting in any encoding of a database. */
export type Hex = string;

/** The keys or names from `from` up to, but without, `to`. */
export interface Range {
  readonly from: Hex;
  readonly to: Hex;
}

/** A key, its value or null for a deletion, and the revision of the change. */
export type Row = readonly [key: Hex, value: Hex | null, revision: number];

/**
 * A part of a long answer. `next` has the fields to change in the request for the following part, and is null in the
 * last one.
 */
export interface Page {
  readonly revision: number;
  readonly rows: readonly Row[];
  readonly next: object | null;
}

export interface NewEntry extends Mode {
  readonly id: string;
  readonly value: Hex;
  readonly ifFree: boolean;
  readonly ttlMs: number;
  readonly delayMs: number;
}

/**
 * What a client wants of one queue. The store removes entries first, then adds entries, and then looks who holds the
 * lock.
 */
export interface QueueRequest {
  readonly name: Hex;
  readonly leave: readonly string[];
  /**
   * Entries whose join was not answered. They are removed, and cannot be added any more by a request that arrives late.
   */
  readonly cancel: readonly string[];
  readonly join: readonly NewEntry[];
  /** The token of the client's first waiting entry, if it has one. */
  readonly waiter: number | undefined;
}

export interface QueueAnswer {
  /** The entries in `leave` that were still valid. */
  readonly left: readonly string[];
  /** The token of each entry in `join`, or null if it has `ifFree` and the lock is busy. */
  readonly tokens: readonly (number | null)[];
  /** The entries that hold the lock. Those before the client's first waiting or new entry may be left out. */
  readonly holders: readonly string[];
  /** About how many waiting entries stand before that one. */
  readonly ahead: number;
  /** In how many milliseconds the queue may move by itself, because an entry expires. */
  readonly dueMs: number | null;
}

export interface SyncRequest {
  readonly queues: readonly QueueRequest[];
  readonly renew: readonly string[];
  /** Whether to delete the expired entries of all queues, also of those that nobody asks for any more. */
  readonly sweeps: boolean;
  readonly isWatching: boolean;
}

export interface SyncAnswer {
  readonly queues: Readonly<Record<Hex, QueueAnswer>>;
  /** The leases in `renew` that were no longer valid. */
  readonly lost: readonly string[];
  /** With `isWatching`: the current revision, and in how many milliseconds the next lease for keys expires. */
  readonly keys: { readonly revision: number; readonly dueMs: number | null } | null;
}

export interface StoreCommit {
  /** Each change sets a key, or deletes a range. */
  readonly changes: readonly ({ readonly key: Hex; readonly value: Hex } | Range)[];
  readonly conditions: readonly { readonly key: Hex; readonly revision: number }[];
  /** The entries that must hold their locks. */
  readonly holders: readonly string[];
  /** A lease that must be valid, and with which the keys disappear. */
  readonly owner: string | undefined;
}

interface StoredEntry extends Mode {
  readonly id: string;
  readonly name: Hex;
  readonly token: number;
  readonly value: Hex;
  readonly isBroken: boolean;
}

/** A missing `revision` or `after` stands for the current revision. */
export type Read =
  /** Reads keys in their order, as they were at a revision. */
  | (Range & { readonly type: "keys"; readonly revision: number | undefined })
  /** Reads the changes after a revision, in their order. */
  | (Range & { readonly type: "changes"; readonly after: number | undefined });

export interface Operations {
  /**
   * Answers reads in their order. If the answers get long, it stops early, but not before the first. `compacted` means
   * that the store does not have the read's revision.
   */
  reads(request: readonly Read[]): readonly (Page | "compacted")[];
  /**
   * Lists the keys that have changed after a revision. `keys` is null if there are many, or if the store cannot tell.
   */
  touched(request: { readonly after: number }): { readonly revision: number; readonly keys: readonly Hex[] | null };
  /** Applies commits in their order, each as a revision of its own. */
  commit(request: readonly StoreCommit[]): readonly Committed[];
  /** Creates a lease for keys, and returns its id. */
  lease(request: { readonly ttlMs: number }): string;
  /** Ends such a lease, and deletes its keys. */
  revoke(request: { readonly id: string }): null;
  /** Does everything that a client's locks and leases need at the moment. It never waits for a write of keys. */
  sync(request: SyncRequest): SyncAnswer;
  locks(names: Range): readonly StoredEntry[];
  /** Lets the entries of a lock's holders expire, and returns their number. */
  break(request: { readonly name: Hex }): number;
}

export type Operation = keyof Operations;
export type RequestOf<Name extends Operation> = Parameters<Operations[Name]>[0];
export type AnswerOf<Name extends Operation> = ReturnType<Operations[Name]>;
export type StoreOptions = Omit<QueryOptions, "effect">;

/**
 * The hints that keys have changed, and that a lock was broken or waits for a fenced transaction. Any other hint is the
 * id of an entry that now holds its lock.
 */
export const KEYS_HINT = "keys";
export const BROKEN_HINT = "broken";

/** One client's access to a store. */
export interface Store {
  readonly members: readonly ClusterMember[];
  /** Whether hints arrive at the moment. Without them, the client has to poll more often. */
  readonly isListening: boolean;
  /** @throws QuorateError `unavailable`, `refused` or `closed`. */
  call<Name extends Operation>(name: Name, request: RequestOf<Name>, options: StoreOptions): Promise<AnswerOf<Name>>;
  /** Begins to report hints. `onHint` is called without one whenever some may have been missed. */
  listen(onHint: (hint?: string) => void): void;
  /**
   * Keeps reads and writes from delaying the renewals, if they share a connection.
   * @param patienceMs - Returns how long a renewal may have to wait, or Infinity if there is nothing to renew.
   */
  protectRenewals?(patienceMs: () => number): void;
  close(): void;
}

/** An entry of a PostgreSQL index has room for about 2,700 bytes. */
export const MAX_KEY_BYTES = 2048;
/** This is also etcd's default limit for a request. */
export const MAX_WRITE_BYTES: number = 1.5 * 2 ** 20;
export const MAX_LOCK_VALUE_BYTES = 65_536;

/** @throws QuorateError `refused` if there are more than `most` bytes. */
export function checkSize(what: string, bytes: number, most: number): void {
  if (bytes > most)
    throw new QuorateError("refused", `${what} is too large: it has ${bytes} bytes, and the limit is ${most}`);
}

export function hexOf(data: string | Uint8Array): Hex {
  return Buffer.from(data).toString("hex");
}

export function textOfHex(hex: Hex): string {
  return Buffer.from(hex, "hex").toString();
}

export function rangeOf(keys: Keys): Range {
  const from = hexOf(typeof keys === "string" ? keys : keys.prefix);
  // UTF-8 never has the byte ff, so all keys with the prefix sort before that.
  return { from, to: from + (typeof keys === "string" ? "00" : "ff") };
}

export function isIn({ from, to }: Range, key: Hex): boolean {
  return from <= key && key < to;
}

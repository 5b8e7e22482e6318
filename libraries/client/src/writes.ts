/** Puts, deletes and transactions, optionally on the condition that a lock is still held. */

import { type CallOptions, hasCode, type Limit, QuorateError } from "@quorate/calls";
import { checkFunction, refuseOptions } from "@quorate/kernel";

import { Conflicts } from "./conflicts.ts";
import { bytesOfValue, checkKey, checkKeys, type Keys, textOf } from "./keys.ts";
import { checkDataKey } from "./own-keys.ts";
import type { Place } from "./queue.ts";
import type { Backend, Commit, Committed, Condition, KeyChange, State } from "./backend.ts";
import { settled } from "./settled.ts";
import { withLimit } from "./signals.ts";
import { Turns } from "./turns.ts";
import { lostLock } from "./validity.ts";

/**
 * The reads and writes of a transaction. Its writes are applied atomically at the end, or not at all. The
 * `signal` and `timeoutMs` of `txn` also apply to its reads.
 *
 * The end comes when your function returns, so await every `get` before that. Otherwise `txn` rejects with a TypeError.
 * A later `put` or `delete` throws one too.
 *
 * A transaction that writes is refused if it reads or writes more than 128 keys, or has more than 1,000,000 bytes of
 * keys and values. Each lock that fences it counts as one key that it reads.
 */
export interface Transaction {
  /**
   * Reads a key as it was at the beginning of the transaction, or as the transaction itself has written it.
   * @throws QuorateError `unavailable` or `refused` if the read fails. Nothing has been written at that point. If it
   *   throws `compacted`, the transaction's function runs again, as it does after a conflict.
   * @example
   * const job = await tx.get("waiting/7");
   */
  readonly get: (key: string) => Promise<string | undefined>;
  /**
   * Sets a key when the transaction commits.
   * @example
   * tx.put("running/7", "resize");
   */
  readonly put: (key: string, value: string | Uint8Array) => void;
  /**
   * Deletes a key when the transaction commits.
   * @example
   * tx.delete("waiting/7");
   */
  readonly delete: (key: string) => void;
}

/** The locks under which changes are made. */
export interface Guard {
  readonly name: string;
  readonly places: readonly Place[];
  /** Whether the client already knows that the lock is lost, so that no server need be asked. */
  readonly isLost: () => boolean;
}

interface Observed {
  /** The key's revision when it was read, or 0 if it did not exist. */
  readonly revision: number;
  readonly value: string | undefined;
}

type Success = Extract<Committed, { readonly type: "committed" }>;

/**
 * The limits of a transaction that writes. They are the lowest of any backend, so that a program which passes its unit
 * tests works on all of them. etcd accepts 128 comparisons and 128 changes, and ZooKeeper a request of 1 MiB.
 */
const MOST = { keys: 128, bytes: 1_000_000 };

/** Each client's turns, by its backend. */
const turnsOf = new WeakMap<Backend, Turns>();

export class Writes {
  private readonly backend: Backend;
  private readonly guard: Guard | undefined;

  constructor(backend: Backend, guard?: Guard) {
    this.backend = backend;
    this.guard = guard;
  }

  /** Returns the revision of the change. */
  async put(key: string, value: string | Uint8Array, options?: CallOptions): Promise<number> {
    checkKey(key);
    return (await this.change({ type: "put", key, value: bytesOfValue(value) }, options)).revision;
  }

  /** Returns the number of keys that existed. */
  async delete(keys: Keys, options?: CallOptions): Promise<number> {
    checkKeys(keys);
    return (await this.change({ type: "delete", keys }, options)).deleted;
  }

  async transact<T>(work: (transaction: Transaction) => T | Promise<T>, options?: CallOptions): Promise<T> {
    checkFunction("work", work);
    return withLimit(options, (limit) => this.retry(work, limit));
  }

  private async retry<T>(work: (transaction: Transaction) => T | Promise<T>, limit: Limit | undefined): Promise<T> {
    const conflicts = new Conflicts(limit);
    const turns = turnsOf.getOrInsertComputed(this.backend, () => new Turns());
    try {
      for (;;) {
        const attempt = new Attempt(this.backend, limit);
        const outcome = await settled(() => work(attempt));
        if (outcome.type === "ended") attempt.seal();
        // A commit out of turn would spoil the current turn. Only now is it known whether the transaction writes.
        const contested = attempt.contestedKeys();
        if (attempt.isWrite && !conflicts.hasTurn && contested.some((key) => turns.has(key))) {
          await conflicts.takeTurn(turns, contested);
          continue;
        }
        if (await this.takesEffect(attempt, outcome.type === "failed", limit)) {
          if (outcome.type === "failed") throw outcome.error;
          return outcome.value;
        }
        await conflicts.wait([turns, contested]);
      }
    } finally {
      conflicts.end();
    }
  }

  /**
   * Commits an attempt's changes, or only validates its reads if the work has thrown. Returns false if another client
   * has since changed a key that it read, or if the revision at which it was reading has been compacted.
   */
  private async takesEffect(attempt: Attempt, hasFailed: boolean, limit: Limit | undefined): Promise<boolean> {
    if (attempt.isCompacted) return false;
    const conditions = attempt.conditions();
    const changes = hasFailed ? [] : attempt.changes();
    // On a backend with snapshots, all reads came from one revision, so a read-only transaction needs no validation.
    // Nor does a single read.
    const isConsistent = this.backend.hasSnapshots || conditions.length === 0 || attempt.reads === 1;
    const needsLock = this.guard !== undefined && !hasFailed;
    if (isConsistent && changes.length === 0 && !needsLock) return true;
    if (changes.length > 0 || needsLock) checkLimits(changes, conditions, this.guard?.places.length ?? 0);
    return (await this.commit(changes, conditions, limit)) !== undefined;
  }

  private change(change: KeyChange, options: CallOptions | undefined): Promise<Success> {
    // A commit without conditions cannot conflict, so there is always a result.
    return withLimit(options, (limit) => this.commit([change], [], limit)) as Promise<Success>;
  }

  /**
   * Commits the changes. Returns undefined if a condition does not hold.
   * @throws QuorateError `lost` if the lock is not held
   */
  private async commit(
    changes: readonly KeyChange[],
    conditions: readonly Condition[],
    limit: Limit | undefined,
  ): Promise<Success | undefined> {
    for (const change of changes) if (change.type === "put") checkDataKey(change.key);
    const result = await this.fenced({ changes, conditions }, limit);
    return result.type === "committed" ? result : undefined;
  }

  /** @throws QuorateError `lost` if a lock is not held */
  async fenced(commit: Commit, limit: Limit | undefined): Promise<Committed> {
    const { guard } = this;
    // During a lock-delay, the servers may still have the entry of a lock that the client has given up.
    if (guard?.isLost() === true) throw lostLock(guard.name);
    const result = await this.backend.commit({ ...commit, places: guard?.places }, limit);
    if (result.type !== "lost") return result;
    // Only a commit under a lock can report `lost`, so `guard` is defined.
    for (const place of guard!.places) place.lose();
    throw lostLock(guard!.name);
  }
}

/** @throws QuorateError `refused` if a transaction exceeds a limit. */
function checkLimits(changes: readonly KeyChange[], conditions: readonly Condition[], locks: number): void {
  let bytes = conditions.reduce((sum, { key }) => sum + Buffer.byteLength(key), 0);
  for (const change of changes) {
    // The cast is safe because a transaction deletes only single keys.
    const parts = change.type === "put" ? [change.key, change.value] : [change.keys as string];
    for (const part of parts) bytes += Buffer.byteLength(part);
  }
  for (const [count, unit, most] of [
    [changes.length, "written keys", MOST.keys],
    [conditions.length + locks, locks === 0 ? "read keys" : "read keys and locks", MOST.keys],
    [bytes, "bytes", MOST.bytes],
  ] as const) {
    if (count <= most) continue;
    throw new QuorateError(
      "refused",
      `the transaction is too large: it has ${count} ${unit}, and the limit is ${most}`,
    );
  }
}

const ADVICE = "pass signal and timeoutMs to txn itself";
const AWAIT = "await everything that the function starts, which forEach does not";

/** One execution of a transaction's function. */
class Attempt implements Transaction {
  /** Whether a read has failed because the revision of the first read was compacted meanwhile. */
  isCompacted = false;
  /** The number of reads that were sent. */
  reads = 0;
  private readonly backend: Backend;
  private readonly limit: Limit | undefined;
  private readonly observed = new Map<string, Observed>();
  /** The buffered writes, by key. A value of undefined means that the key is deleted. */
  private readonly written = new Map<string, string | Uint8Array | undefined>();
  /** The attempt's first read. All later reads use its revision. */
  private first: Promise<State> | undefined;
  private pendingReads = 0;
  /** Whether the function has returned, so that a further write would be lost. */
  private isSealed = false;

  constructor(backend: Backend, limit: Limit | undefined) {
    this.limit = limit;
    this.backend = backend;
  }

  readonly get = async (key: string, ...more: never[]): Promise<string | undefined> => {
    refuseOptions(more, ADVICE);
    checkKey(key);
    if (this.written.has(key)) {
      const value = this.written.get(key);
      return value instanceof Uint8Array ? textOf(value) : value;
    }
    const known = this.observed.get(key);
    if (known !== undefined) return known.value;
    const read = this.read(key, this.first);
    this.first ??= read;
    this.reads++;
    this.pendingReads++;
    const [entry] = (await read.finally(() => this.pendingReads--)).entries;
    // If a concurrent read of the same key finished first, keep the value that it saw. On a backend without snapshots
    // the two reads may differ, and the commit must validate the value that the transaction saw first.
    return this.observed.getOrInsert(key, { revision: entry?.revision ?? 0, value: entry?.value }).value;
  };

  readonly put = (key: string, value: string | Uint8Array, ...more: never[]): void => {
    refuseOptions(more, ADVICE);
    checkKey(key);
    bytesOfValue(value);
    this.write(key, value);
  };

  readonly delete = (key: string, ...more: never[]): void => {
    refuseOptions(more, ADVICE);
    checkKey(key);
    this.write(key, undefined);
  };

  /**
   * Ends an attempt whose function has returned.
   * @throws TypeError if a read is pending, because the writes that follow it would be missing from the commit.
   */
  seal(): void {
    if (this.pendingReads > 0) throw new TypeError(`the function of txn has returned before its reads: ${AWAIT}`);
    this.isSealed = true;
  }

  private write(key: string, value: string | Uint8Array | undefined): void {
    if (this.isSealed) throw new TypeError(`${key} was not written, because its transaction has ended: ${AWAIT}`);
    this.written.set(key, value);
  }

  private async read(key: string, first: Promise<State> | undefined): Promise<State> {
    try {
      return await this.backend.read(key, (await first)?.revision, this.limit);
    } catch (error) {
      this.isCompacted ||= hasCode(error, "compacted");
      throw error;
    }
  }

  /** Whether the function has returned, and has changes to commit. */
  get isWrite(): boolean {
    return this.isSealed && this.written.size > 0;
  }

  /**
   * Returns the keys that have probably caused a conflict: those that were read and written, or else all that were
   * read.
   */
  contestedKeys(): readonly string[] {
    const read = [...this.observed.keys()];
    const updated = read.filter((key) => this.written.has(key));
    return updated.length > 0 ? updated : read;
  }

  conditions(): readonly Condition[] {
    return Array.from(this.observed, ([key, { revision }]) => ({ key, revision }));
  }

  changes(): readonly KeyChange[] {
    return Array.from(this.written, ([key, value]): KeyChange => {
      return value === undefined ? { type: "delete", keys: key } : { type: "put", key, value };
    });
  }
}

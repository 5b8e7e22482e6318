/**
 * Distributed locks that are granted in request order. Each holder gets a fencing token that is higher than the
 * previous holder's.
 */

import { hostname } from "node:os";

import { atMost, CALL_OPTIONS, type CallOptions, LEAVE_MS, type Limit, measure, QuorateError } from "@quorate/calls";
import { checkFlag, checkText, checkWholeNumber, type OptionNames } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { Clock } from "./clock.ts";
import type { Joins } from "./joins.ts";
import { checkKey, type Keys } from "./keys.ts";
import { LOCK_WAIT, LOCKS_LOST } from "./metrics.ts";
import type { OutageLog } from "./outage-log.ts";
import type { Place } from "./queue.ts";
import type { Backend, Commit, Committed, LockRequest } from "./backend.ts";
import { keepProcessRunning, LazyAbort, orAborted } from "./signals.ts";
import { lostLock, ttlSecondsOf } from "./validity.ts";
import { type Transaction, Writes } from "./writes.ts";

export interface LockOptions extends CallOptions {
  /**
   * Milliseconds after which the lock is released if its holder crashes or loses contact. It must be at least 2,000,
   * and is rounded up to whole seconds. Default 10,000.
   */
  readonly ttlMs?: number | undefined;
  /**
   * The longest wait for the lock, in milliseconds. The call then rejects as `busy` if another client holds the lock,
   * and otherwise as `unavailable`. It does not limit your function. By default there is no limit.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Cancels the wait for the lock, and the call then rejects as `cancelled`. With `lead`, it also aborts the leader's
   * signal, and the call resolves.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Text that other clients can read from the lock's key, such as the holder's address. By default it names this host
   * and process, as in `web-1 pid 4242`.
   */
  readonly value?: string | undefined;
  /**
   * The lock-delay: how many milliseconds the next holder waits after the lock is lost, so that your work has time to
   * stop. It can be up to 60,000, and is rounded up to whole seconds. Default 0.
   */
  readonly lockDelayMs?: number | undefined;
  /** Takes the lock in shared mode, so that other shared holders can hold it at the same time. Default false. */
  readonly shared?: boolean | undefined;
}

/** A lock while it is held. */
export interface Lock {
  readonly name: string;
  /**
   * The fencing token, which increases with each holder. Send it with your requests to other systems, so that they can
   * reject a token lower than one they have seen.
   */
  readonly token: number;
  /**
   * Aborts when the work should stop, because the lock is lost, or `close` will wait no longer for it. The signal
   * cannot abort while your code blocks the event loop, so make your writes with this lock's `put`, `delete` and `txn`.
   */
  readonly signal: AbortSignal;
  /**
   * Sets a key, provided that the lock is still held when the server executes the write. Returns the revision of the
   * change.
   * @throws QuorateError `lost` if the lock is no longer held. Nothing was written then.
   * @throws QuorateError `unavailable` if no node serves the call in time. If its `outcome` is `unknown`, the write may
   *   have happened, or may still, but only while the lock is held.
   * @example
   * await lock.put("owner", "web-1");
   */
  readonly put: (key: string, value: string | Uint8Array, options?: CallOptions) => Promise<number>;
  /**
   * Deletes a key or a prefix, provided that the lock is still held. Returns the number of keys that existed.
   * @throws QuorateError `lost` if the lock is no longer held. Nothing was deleted then.
   * @throws QuorateError `unavailable` if no node serves the call in time. If its `outcome` is `unknown`, keys may have
   *   been deleted, or may still be deleted later, but only while the lock is held.
   * @example
   * await lock.delete({ prefix: "drafts/" });
   */
  readonly delete: (keys: Keys, options?: CallOptions) => Promise<number>;
  /**
   * Runs a transaction like `Quorate.txn`, which commits only if the lock is still held.
   * @throws QuorateError `lost` if the lock is no longer held. Nothing was written then.
   * @throws QuorateError `unavailable` if no node serves the call in time. If its `outcome` is `unknown`, the
   *   transaction may have committed, or may still, but only while the lock is held.
   * @throws QuorateError `conflict`, or the error of `work`. Nothing was written then.
   * @example
   * await lock.txn(async (tx) => tx.put("log", `${(await tx.get("log")) ?? ""}sent;`));
   */
  readonly txn: <T>(work: (transaction: Transaction) => T | Promise<T>, options?: CallOptions) => Promise<T>;
}

/**
 * Several locks while they are held together. The signal aborts if any of them is lost, and the writes succeed only
 * while all are held.
 */
export interface Locks extends Omit<Lock, "name" | "token"> {
  /** Each lock's fencing token, by its name. */
  readonly tokens: ReadonlyMap<string, number>;
}

/** The result of `tryLock`. If the lock was acquired, `value` is what the work returned. */
export type Tried<T> = { readonly isAcquired: true; readonly value: T } | { readonly isAcquired: false };

export type Work<T> = (lock: Lock) => T | Promise<T>;

/** The call that takes a lock. */
export type LockUse = "lock" | "tryLock" | "acquire" | "semaphore" | "lead" | "share" | "job";

/** The parts of a client that one call that takes locks depends on. */
export interface Locking {
  readonly use: LockUse;
  readonly backend: Backend;
  readonly joins: Joins;
  readonly logger: Log;
  readonly outageLog: OutageLog;
  readonly clock: Clock;
  /** Ends the wait for the lock, because of the call's signal or timeout, or because the client is closing. */
  readonly wait: Limit;
  /** Asks running work to stop. A held lock is kept until the work has finished. */
  readonly stop: AbortSignal;
  /** Whether `close` has stopped waiting for the work. The client can then no longer tell whether it holds a lock. */
  readonly isDisconnected: () => boolean;
  /** Runs the work, so that `close` lets it take further locks. */
  readonly runWork: <T>(work: () => T | Promise<T>) => Promise<T>;
}

/** The options that locks, semaphores, elections and scheduled jobs all have. */
export const HOLDER_OPTIONS = { ttlMs: true, lockDelayMs: true, value: true } as const;
export const LOCK_OPTIONS: OptionNames<LockOptions> = { ...HOLDER_OPTIONS, shared: true, ...CALL_OPTIONS };

/** The options of `lead` and `semaphore`: those of a lock, except that it cannot be shared. */
export type ExclusiveOptions = Omit<LockOptions, "shared">;
export const EXCLUSIVE_OPTIONS: OptionNames<ExclusiveOptions> = { ...HOLDER_OPTIONS, ...CALL_OPTIONS };

const MAX_DELAY_MS = 60_000;

/** A write under several locks needs one of etcd's 128 comparisons for each. */
const MAX_NAMES = 64;

/**
 * Checks the names of a call that takes one lock or several, and returns them in the order in which to take them.
 * @throws TypeError or RangeError for a wrong name, or a wrong number of names.
 */
export function sortedNames(names: string | readonly string[]): readonly string[] {
  const list: readonly string[] = Array.isArray(names) ? names : [names];
  for (const name of list) checkKey(name);
  if (typeof names === "string") return list;
  // Half of a surrogate pair is stored as the replacement character, so two such names can be one lock.
  const sorted = [...new Set(list.map((name) => name.toWellFormed()))].toSorted();
  checkWholeNumber("the number of locks", sorted.length, 1, MAX_NAMES);
  return sorted;
}

/** Names this process for people who want to know who holds a lock. */
export function processName(): string {
  return `${hostname()} pid ${process.pid}`;
}

/**
 * Checks a call's options, and returns its request for a place in the queue.
 * @param defaultValue - The text to store in the entry if the caller passes no `value` option.
 * @throws TypeError or RangeError for a wrong option.
 */
export function lockRequest(name: string, options: LockOptions, defaultValue: string): LockRequest {
  const { ttlMs, lockDelayMs = 0, value = defaultValue, shared: isShared = false } = options;
  const ttlSeconds = ttlSecondsOf(ttlMs);
  checkWholeNumber("lockDelayMs", lockDelayMs, 0, MAX_DELAY_MS);
  checkText("value", value);
  checkFlag("shared", isShared);
  return { name, value, permits: 1, isShared, ifFree: false, ttlSeconds, lockDelayMs };
}

/**
 * The places whose turn has come, for one lock or several. The caller must {@link run} it, which also releases them.
 */
export class Holder {
  private readonly locking: Locking;
  private readonly request: LockRequest;
  private readonly names: readonly string[];
  /** The place for each of the names. */
  private readonly places: readonly Place[];
  private released: Promise<boolean> | undefined;

  /**
   * Waits for the lock. Resolves to undefined if the request has `ifFree` and the lock is busy. The call joins the
   * queue again if the server has forgotten its place. A call with a timeout does so after any loss of its place, until
   * that time has passed.
   * @param names - The locks to take in place of the request's, one after the other. They must be sorted, so that two
   *   calls cannot wait for each other.
   * @throws QuorateError `lost` if the place is lost, `unavailable` or `refused` if there is none, or the error of
   *   `locking.wait`.
   */
  static async acquire(
    locking: Locking,
    request: LockRequest,
    names: readonly string[] = [request.name],
  ): Promise<Holder | undefined> {
    const { wait, use } = locking;
    const [running, beganMs] = [keepProcessRunning(), performance.now()];
    const places: Place[] = [];
    try {
      while (places.length < names.length) {
        const name = names[places.length]!;
        wait.isBusy = false;
        const place = await awaitTurn(locking, name === request.name ? request : { ...request, name });
        if (place === undefined) return undefined;
        if (typeof place !== "string") places.push(place);
        else if (place === "lost" && wait.timeoutMs === undefined) throw lostLock(name);
      }
      return new Holder(locking, request, names, places);
    } finally {
      clearInterval(running);
      const isAcquired = places.length === names.length;
      // A candidate waits for as long as its leader lives, which says nothing about contention.
      if (use !== "lead") {
        const attributes = { "quorate.operation": use, "quorate.lock.acquired": isAcquired };
        measure(LOCK_WAIT, (performance.now() - beganMs) / 1000, attributes);
      }
      if (!isAcquired && places.length > 0) await atMost(LEAVE_MS, releaseAll(places));
    }
  }

  private constructor(locking: Locking, request: LockRequest, names: readonly string[], places: readonly Place[]) {
    this.locking = locking;
    this.request = request;
    this.names = names;
    this.places = places;
  }

  /**
   * Whether the lock is certainly still held. Unlike the lock's signal, this is correct even right after the process
   * was paused.
   */
  isHeld(): boolean {
    return this.places.every(({ state }) => state === "held") && !this.locking.isDisconnected();
  }

  /** Commits a change on the condition that the lock is still held. */
  commit(commit: Commit): Promise<Committed> {
    return this.writes().fenced(commit, undefined);
  }

  /**
   * Runs `work` and releases the lock.
   * @throws QuorateError `lost` if the lock was lost before the work was done, even if `work` itself has not failed
   */
  async run<T>(work: Work<T>): Promise<T> {
    const { name, lockDelayMs } = this.request;
    const { wait, stop } = this.locking;
    const ending = new LazyAbort();
    const running = keepProcessRunning();
    const abort = (reason: () => unknown): void => {
      clearInterval(running);
      ending.abort(reason);
    };
    const onStop = (): void => abort(() => stop.reason);
    let delay: NodeJS.Timeout | undefined;
    let isReported = false;
    const report = (): void => {
      if (!isReported) this.reportLoss();
      isReported = true;
    };
    const onChange = (): void => {
      abort(() => lostMeanwhile(name));
      if (this.released !== undefined) return;
      report();
      // The entry keeps the next holder waiting until the work has ended, but no longer than the lock-delay.
      if (lockDelayMs > 0) delay ??= setTimeout(() => void this.release(), lockDelayMs).unref();
    };
    try {
      wait.signal.throwIfAborted();
      // Check again, because the process may have been paused since the server granted the lock.
      if (!this.isHeld()) throw lostLock(name);
      stop.addEventListener("abort", onStop);
      for (const place of this.places) place.onChange = onChange;
      wait.endTimeout();
      const result = await this.locking.runWork(() => work(this.lockWith(ending)));
      // The release also reveals a lock that was broken too recently for the backend's watch to notice.
      if (this.isHeld() && (await this.release())) return result;
      report();
      throw lostMeanwhile(name);
    } finally {
      const released = this.release();
      stop.removeEventListener("abort", onStop);
      clearTimeout(delay);
      clearInterval(running);
      await released;
    }
  }

  /** Returns what a call for several locks gives to its work, in place of the `lock` that {@link run} has passed. */
  together({ signal, put, delete: remove, txn }: Lock): Locks {
    const tokens = new Map(this.names.map((name, index) => [name, this.places[index]!.token]));
    return { tokens, signal, put, delete: remove, txn };
  }

  /** Aborts the lock's signal, because no work may go on without the lock, and then removes the entries. */
  private release(): Promise<boolean> {
    if (this.released !== undefined) return this.released;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.released = promise;
    for (const place of this.places) place.lose();
    resolve(releaseAll(this.places));
    return promise;
  }

  private reportLoss(): void {
    const { use, logger, isDisconnected } = this.locking;
    const { name } = this.request;
    // `close` has logged that it leaves the lock to expire.
    if (isDisconnected()) return;
    measure(LOCKS_LOST, 1, { "quorate.operation": use });
    // A job logs which run the loss has interrupted.
    if (use === "job") return;
    const causes = "it was broken, or this process could not renew it in time";
    logger.warn({ lock: name }, `the lock ${name} was lost while its work ran: ${causes}`);
  }

  private writes(): Writes {
    const { places, locking } = this;
    // After `close`, the backend rejects the write as `closed`, which says more than `lost`.
    const isLost = (): boolean => places.some(({ state }) => state === "lost") && !locking.isDisconnected();
    return new Writes(locking.backend, { name: this.request.name, places, isLost });
  }

  private lockWith(ending: LazyAbort): Lock {
    const writes = this.writes();
    return {
      name: this.request.name,
      token: this.places[0]!.token,
      get signal() {
        return ending.signal;
      },
      put: (key, value, options) => writes.put(key, value, options),
      delete: (keys, options) => writes.delete(keys, options),
      txn: (change, options) => writes.transact(change, options),
    };
  }
}

/** Releases places, and resolves to false if somebody else had already removed one. */
function releaseAll(places: readonly Place[]): Promise<boolean> {
  if (places.length === 1) return places[0]!.release();
  return Promise.all(places.map(({ release }) => release())).then((results) => results.every(Boolean));
}

/**
 * Joins the queue once, and waits until the place holds the lock. A place that it does not return has been released.
 */
async function awaitTurn(
  { joins, wait }: Locking,
  request: LockRequest,
): Promise<Place | "lost" | "forgotten" | undefined> {
  const { signal } = wait;
  signal.throwIfAborted();
  const joining = joins.join(request, wait);
  try {
    const place = await orAborted(joining, signal);
    wait.failure = undefined;
    if (place?.state === "waiting") {
      wait.isBusy = true;
      await orAborted(new Promise<void>((resolve) => (place.onChange = resolve)), signal);
    }
    if (place?.state !== "lost") return place;
    await place.release();
    return place.wasForgotten ? "forgotten" : "lost";
  } catch (error) {
    // The call has given up, but its request may be under way. Release the place whenever it arrives.
    const leaving = joining.then(
      (place) => place?.release(),
      () => {},
    );
    // If the cluster is not answering, waiting for that would only delay the error.
    if (wait.failure === undefined) await atMost(LEAVE_MS, leaving);
    throw error;
  }
}

/**
 * The error for a lock that was lost during the work. Its outcome is `unknown`, because the work may already have
 * changed something.
 */
function lostMeanwhile(name: string): QuorateError {
  return new QuorateError("lost", `the lock ${name} was lost while its work ran`, "unknown");
}

/**
 * Distributed locks that are granted in request order. Each holder gets a fencing token that is higher than the
 * previous holder's.
 */

import { hostname } from "node:os";

import { atMost, CALL_OPTIONS, type CallOptions, LEAVE_MS, type Limit, QuorateError } from "@quorate/calls";
import { checkFlag, checkText, checkWholeNumber, type OptionNames } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { Clock } from "./clock.ts";
import type { Joins } from "./joins.ts";
import { type Keys } from "./keys.ts";
import type { Place } from "./queue.ts";
import type { Backend, LockRequest } from "./backend.ts";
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

/** The result of `tryLock`. If the lock was acquired, `value` is what the work returned. */
export type Tried<T> = { readonly isAcquired: true; readonly value: T } | { readonly isAcquired: false };

export type Work<T> = (lock: Lock) => T | Promise<T>;

/** The parts of a client that one call of `lock`, `semaphore`, `lead` or `every` depends on. */
export interface Locking {
  readonly backend: Backend;
  readonly joins: Joins;
  readonly logger: Log;
  readonly clock: Clock;
  /** Ends the wait for the lock, because of the call's signal or timeout, or because the client is closing. */
  readonly wait: Limit;
  /** Asks running work to stop. A held lock is kept until the work has finished. */
  readonly stop: AbortSignal;
  /** Whether `close` has stopped waiting for the work. The client can then no longer tell whether it holds a lock. */
  readonly isDisconnected: () => boolean;
}

/** The options that locks, semaphores, elections and scheduled jobs all have. */
export const HOLDER_OPTIONS = { ttlMs: true, lockDelayMs: true, value: true } as const;
export const LOCK_OPTIONS: OptionNames<LockOptions> = { ...HOLDER_OPTIONS, shared: true, ...CALL_OPTIONS };

/** The options of `lead` and `semaphore`: those of a lock, except that it cannot be shared. */
export type ExclusiveOptions = Omit<LockOptions, "shared">;
export const EXCLUSIVE_OPTIONS: OptionNames<ExclusiveOptions> = { ...HOLDER_OPTIONS, ...CALL_OPTIONS };

const MAX_DELAY_MS = 60_000;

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

/** A place in a lock's queue whose turn has come. The caller must {@link run} it, which also releases it. */
export class Holder {
  private readonly locking: Locking;
  private readonly request: LockRequest;
  private readonly place: Place;
  private released: Promise<boolean> | undefined;

  /**
   * Waits for the lock. Resolves to undefined if the request has `ifFree` and the lock is busy. The call joins the
   * queue again if the server has forgotten its place. A call with a timeout does so after any loss of its place, until
   * that time has passed.
   * @throws QuorateError `lost` if the place is lost, `unavailable` or `refused` if there is none, or the error of
   *   `locking.wait`.
   */
  static async acquire(locking: Locking, request: LockRequest): Promise<Holder | undefined> {
    const { wait } = locking;
    const running = keepProcessRunning();
    try {
      for (;;) {
        const place = await awaitTurn(locking, request);
        if (typeof place !== "string") return place && new Holder(locking, request, place);
        wait.isBusy = false;
        if (place === "lost" && wait.timeoutMs === undefined) throw lostLock(request.name);
      }
    } finally {
      clearInterval(running);
    }
  }

  private constructor(locking: Locking, request: LockRequest, place: Place) {
    this.locking = locking;
    this.request = request;
    this.place = place;
  }

  /**
   * Whether the lock is certainly still held. Unlike the lock's signal, this is correct even right after the process
   * was paused.
   */
  isHeld(): boolean {
    return this.place.state === "held" && !this.locking.isDisconnected();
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
    stop.addEventListener("abort", onStop);
    this.place.onChange = () => {
      abort(() => lostMeanwhile(name));
      // The entry keeps the next holder waiting until the work has ended, but no longer than the lock-delay.
      if (lockDelayMs > 0) delay = setTimeout(() => void this.release(), lockDelayMs).unref();
    };
    try {
      wait.signal.throwIfAborted();
      // Check again, because the process may have been paused since the server granted the lock.
      if (!this.isHeld()) throw lostLock(name);
      wait.endTimeout();
      const result = await work(this.lockWith(ending));
      // The release also reveals a lock that was broken too recently for the backend's watch to notice.
      if (!this.isHeld() || !(await this.release())) throw lostMeanwhile(name);
      return result;
    } finally {
      const released = this.release();
      stop.removeEventListener("abort", onStop);
      clearTimeout(delay);
      clearInterval(running);
      await released;
    }
  }

  /** Aborts the lock's signal, because no work may go on without the lock, and then removes the entry. */
  private release(): Promise<boolean> {
    this.place.lose();
    return (this.released ??= this.place.release());
  }

  private lockWith(ending: LazyAbort): Lock {
    const { place, locking } = this;
    const { name } = this.request;
    // After `close`, the backend rejects the write as `closed`, which says more than `lost`.
    const isLost = (): boolean => place.state === "lost" && !locking.isDisconnected();
    const writes = new Writes(locking.backend, { name, place, isLost });
    return {
      name,
      token: place.token,
      get signal() {
        return ending.signal;
      },
      put: (key, value, options) => writes.put(key, value, options),
      delete: (keys, options) => writes.delete(keys, options),
      txn: (change, options) => writes.transact(change, options),
    };
  }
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

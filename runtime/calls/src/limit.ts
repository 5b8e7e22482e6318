/**
 * Applies one call's `signal` and `timeoutMs` to all the requests that the call makes.
 *
 * When the limit is reached, the call rejects at once, and no further request or retry begins. A request that has
 * already left keeps the client's usual timeout. Cutting it short would let one impatient caller close a connection
 * that others share, or keep the client from ever noticing that its node hangs.
 */

import { atMost, startTimer, type Timers } from "@quorate/net/wait";

import { CALL_OPTIONS, type CallOptions, cancelled, checkCall } from "./call-options.ts";
import { type CallOutcome, closed, hasCode, QuorateError } from "./errors.ts";
import { NodeFailure } from "./failover.ts";

export interface LimitOptions {
  /** Another signal that ends the call, such as the client's own. The call rejects with its reason. */
  readonly parent?: AbortSignal | undefined;
  /** The name of the lock that the call waits for. Its requests do not count as writes, because it withdraws them. */
  readonly lock?: string | undefined;
  /** The timers that measure the timeout, if they are not the real ones. */
  readonly timers?: Timers | undefined;
  /** Creates the error for a timeout, if a service has its own subclass of `QuorateError`. */
  readonly late?: (code: "busy" | "unavailable", reason: string, outcome: CallOutcome) => QuorateError;
}

/** The longest time that one attempt waits for its answer. It is one day, as timers and gRPC accept little more. */
const MAX_ATTEMPT_MS = 86_400_000;
/** Without a timeout, the first attempt waits this long, and each further attempt waits this much longer. */
const ATTEMPT_STEP_MS = 3000;
/** A request that is safe to repeat gets this many attempts within its timeout. */
const ATTEMPTS = 3;

/**
 * How long a call that has given up waits until its place in a lock's queue is removed. If the cluster is slower than
 * that, the call rejects, and the removal goes on in the background.
 */
export const LEAVE_MS = 500;

/** The calls that wait for each signal. They share one listener, because Node warns of a leak at the eleventh. */
const listeners = new WeakMap<AbortSignal, Set<() => void>>();

function listenersOf(signal: AbortSignal): Set<() => void> {
  if (!listeners.has(signal)) {
    listeners.set(signal, new Set());
    signal.addEventListener("abort", tellListeners);
  }
  return listeners.get(signal)!;
}

function stopListening(signal: AbortSignal, listener: () => void): void {
  const all = listeners.get(signal);
  all?.delete(listener);
  if (all?.size !== 0) return;
  listeners.delete(signal);
  signal.removeEventListener("abort", tellListeners);
}

function tellListeners(this: AbortSignal): void {
  for (const listener of listeners.get(this) ?? []) listener();
}

export class Limit {
  /** Aborts when the call has to stop. Its reason is the error that the call rejects with. */
  readonly signal: AbortSignal;
  readonly timeoutMs: number | undefined;
  /** Number of writes that have been sent and may have been executed. It decides the error's `outcome`. */
  writes = 0;
  /** Whether the cluster has said that another client holds the lock. A timeout is then reported as `busy`. */
  isBusy = false;
  /** Why the last attempt failed, if it did. It becomes the message of a timeout. */
  failure: string | undefined;
  /**
   * The removal of the call's place in a lock's queue. A listener of {@link signal} sets it, and `run` waits for it.
   */
  leaving: Promise<unknown> | undefined;
  private readonly controller = new AbortController();
  private readonly options: LimitOptions;
  private readonly callerSignal: AbortSignal | undefined;
  private timer: ReturnType<typeof startTimer>;

  /** Starts the timeout. The caller must call {@link end} afterwards. */
  constructor({ signal, timeoutMs }: CallOptions, options: LimitOptions = {}) {
    this.signal = this.controller.signal;
    this.timeoutMs = timeoutMs;
    this.options = options;
    this.callerSignal = signal;
    this.timer = startTimer(timeoutMs ?? Infinity, () => this.stop(this.timeoutError()), options.timers);
    for (const each of [signal, options.parent]) if (each !== undefined) listenersOf(each).add(this.onAbort);
    this.onAbort();
  }

  /** Runs the call, and rejects as soon as the limit is reached, even if `call` is still waiting for something. */
  async run<T>(call: (limit: Limit) => Promise<T>): Promise<T> {
    const { signal } = this;
    const result = new Promise<T>((resolve, reject) => {
      signal.throwIfAborted();
      signal.addEventListener("abort", () => reject(signal.reason as Error));
      // End the limit in the same step as the call. An abort in between would undo a result that the caller gets.
      const succeed = (value: T): void => {
        this.end();
        resolve(value);
      };
      call(this).then(succeed, reject);
    });
    try {
      return await result;
    } finally {
      this.end();
      if (this.leaving !== undefined) await atMost(LEAVE_MS, this.leaving);
    }
  }

  /**
   * Sends one attempt of a request, and records whether it may have changed something.
   * @throws the signal's reason, without sending, if the limit has been reached.
   */
  async attempt<T>(isWrite: boolean, send: () => Promise<T>): Promise<T> {
    this.signal.throwIfAborted();
    if (!isWrite || this.options.lock !== undefined) return send();
    this.writes++;
    try {
      return await send();
    } catch (error) {
      const wasRefused = error instanceof QuorateError && error.outcome === "never";
      if (wasRefused || (error instanceof NodeFailure && error.type !== "unknown")) this.writes--;
      throw error;
    }
  }

  /** Stops the timeout, but keeps obeying the signals. */
  endTimeout(): void {
    if (this.timer !== undefined) (this.options.timers?.clearTimeout ?? clearTimeout)(this.timer);
    this.timer = undefined;
  }

  /** Removes the timer and the listeners. The signal no longer aborts after that. */
  end(): void {
    this.endTimeout();
    for (const each of [this.callerSignal, this.options.parent])
      if (each !== undefined) stopListening(each, this.onAbort);
  }

  private get outcome(): CallOutcome {
    return this.writes > 0 ? "unknown" : "never";
  }

  private readonly onAbort = (): void => {
    const { parent } = this.options;
    if (this.callerSignal?.aborted === true) this.stop(cancelled(this.callerSignal, this.outcome));
    else if (parent?.aborted === true)
      this.stop(this.writes > 0 && hasCode(parent.reason, "closed") ? closed("unknown") : parent.reason);
  };

  private stop(reason: unknown): void {
    this.end();
    this.controller.abort(reason);
  }

  private timeoutError(): QuorateError {
    const { lock, late = (...error) => new QuorateError(...error) } = this.options;
    if (this.isBusy) return late("busy", `another process holds ${lock} after ${this.timeoutMs} ms`, "never");
    return late("unavailable", this.failure ?? `no answer within ${this.timeoutMs} ms`, this.outcome);
  }
}

/**
 * Checks a call's options, and runs the call under them. A call without a signal or a timeout gets no `Limit`, so that
 * it costs nothing.
 * @param known - The names of all the call's options.
 * @throws TypeError or RangeError for a wrong option, or QuorateError `cancelled`. It throws directly, so call it from
 *   an async function.
 */
export function limited<T>(
  options: CallOptions | undefined,
  call: (limit: Limit | undefined) => Promise<T>,
  known: Readonly<Record<string, true>> = CALL_OPTIONS,
  limitOptions?: LimitOptions,
): Promise<T> {
  if (options === undefined) return call(undefined);
  checkCall(options, known);
  if (options.signal === undefined && options.timeoutMs === undefined) return call(undefined);
  return new Limit(options, limitOptions).run(call);
}

/** Returns how long a request may take with all its retries. A call's own timeout can only extend the client's. */
export function requestMs(clientMs: number, limit: Limit | undefined): number {
  return Math.max(clientMs, limit?.timeoutMs ?? 0);
}

/**
 * Returns how long one attempt waits for its answer. A request that is safe to repeat gets only a share of its timeout,
 * so that there is time to try another node if this one hangs.
 * @param attempt - The attempt's number, counted from 1.
 */
export function attemptMs(timeoutMs: number, leftMs: number, mayRepeat: boolean, attempt: number): number {
  const shareMs = timeoutMs === Infinity ? ATTEMPT_STEP_MS * attempt : timeoutMs / ATTEMPTS;
  return Math.min(leftMs, mayRepeat ? shareMs : MAX_ATTEMPT_MS, MAX_ATTEMPT_MS);
}

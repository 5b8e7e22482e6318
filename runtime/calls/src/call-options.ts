/**
 * The options that every public call shares, and the waits that obey them (docs/reference/conventions.md). Each library
 * uses these functions, so that a signal or a timeout has the same effect everywhere.
 */

import { checkOptionNames, type OptionNames, shownValue } from "@quorate/kernel";
import { limitWait } from "@quorate/net/wait";

import { type CallOutcome, QuorateError } from "./errors.ts";

/** The options of every call that waits. */
export interface CallOptions {
  /**
   * Stops the wait when it aborts. The call then rejects with a QuorateError `cancelled`, whose `outcome` says whether
   * a write may still happen. If the signal has already aborted, the call does nothing.
   */
  readonly signal?: AbortSignal | undefined;
  /** The longest time to wait, in milliseconds. `Infinity` waits without a limit. */
  readonly timeoutMs?: number | undefined;
}

/** The options of every `close` method. */
export interface CloseOptions {
  /**
   * The longest time to wait for work that is still in progress, in milliseconds. With 0, `close` does not wait for it.
   */
  readonly timeoutMs?: number | undefined;
}

export const CALL_OPTIONS: OptionNames<CallOptions> = { signal: true, timeoutMs: true };
const CLOSE_OPTIONS: OptionNames<CloseOptions> = { timeoutMs: true };

/**
 * Checks a call's options, and whether its signal has already aborted. Call it before the call has any effect.
 * @param known - The names of all the call's options, if it has more than `signal` and `timeoutMs`.
 * @throws TypeError or RangeError for a wrong option, or QuorateError `cancelled`.
 */
export function checkCall(options: CallOptions, known: Readonly<Record<string, true>> = CALL_OPTIONS): void {
  checkOptionNames(options, known);
  const { signal, timeoutMs } = options;
  checkTimeout(timeoutMs);
  if (signal === undefined) return;
  // `instanceof` would reject the signals of another realm, such as Jest's sandbox.
  if (typeof (signal as Partial<AbortSignal> | null)?.aborted !== "boolean") {
    throw new TypeError(`signal is ${shownValue(signal)}, but must be an AbortSignal, such as a controller's signal`);
  }
  if (signal.aborted) throw cancelled(signal);
}

/**
 * Checks the options of `close`, and returns how long it may wait.
 * @throws TypeError or RangeError for a wrong option.
 */
export function closeTimeout(options: CloseOptions, defaultMs: number): number {
  checkOptionNames(options, CLOSE_OPTIONS);
  if (options.timeoutMs !== 0) checkTimeout(options.timeoutMs);
  return options.timeoutMs ?? defaultMs;
}

/** @throws TypeError or RangeError unless a timeout is missing or a positive number. */
export function checkTimeout(value: unknown, name: string = "timeoutMs"): void {
  if (value === undefined || (typeof value === "number" && value > 0)) return;
  const message = `${name} is ${shownValue(value)}, but must be a positive number of milliseconds`;
  throw typeof value === "number" ? new RangeError(message) : new TypeError(message);
}

/** Returns the error of a call whose signal has aborted. Its `cause` is the signal's reason. */
export function cancelled(signal: AbortSignal, outcome: CallOutcome = "never"): QuorateError {
  return new QuorateError("cancelled", "the call was cancelled by its signal", outcome, { cause: signal.reason });
}

/**
 * Waits for a promise until the signal aborts or the timeout has passed. The work behind the promise goes on after
 * that, so the caller has to stop it, or undo its result.
 * @param what - What the call waits for. It completes the sentence "… within 200 ms", as in "no answer".
 * @param outcome - Whether the call may still have an effect if the wait is cut short.
 * @throws QuorateError `cancelled` or `unavailable`, or the promise's own error.
 */
export function waitFor<T>(
  promise: Promise<T>,
  { signal, timeoutMs = Infinity }: CallOptions,
  what: string,
  outcome: CallOutcome = "never",
): Promise<T> {
  if (signal === undefined && timeoutMs === Infinity) return promise;
  return limitWait(promise, { ms: timeoutMs, signal }, () => {
    if (signal?.aborted === true) throw cancelled(signal, outcome);
    throw new QuorateError("unavailable", `${what} within ${timeoutMs} ms`, outcome);
  });
}

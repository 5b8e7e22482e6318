/** Tracks pending `execute` and `read` calls, with one timer for all their deadlines. */

import { QuorateError } from "@quorate/calls";

import type { Caller } from "./applier.ts";

/** Interval at which deadlines are checked. A timer for each call would cost as much as replicating its command. */
const SWEEP_MS = 50;

/** The outcome to report if a call fails. A read never has an effect, but a command may still be applied. */
type Outcome = QuorateError["outcome"];

export class Call implements Caller {
  readonly outcome: Outcome;
  readonly timeoutMs: number;
  /**
   * When the call times out. The periodic deadline check sets this when it first sees the call, so calls that finish
   * quickly never read the clock.
   */
  deadlineMs: number | undefined;
  /** The replica's request id for the command, until the command is committed. */
  request: number | undefined;
  /** The call's index in `waiting`; -1 once it has ended. */
  private index: number;
  private readonly waiting: Call[];
  private readonly onResult: (result: never) => void;
  private readonly onError: (error: unknown) => void;

  constructor(
    waiting: Call[],
    outcome: Outcome,
    timeoutMs: number,
    onResult: (result: never) => void,
    onError: (error: unknown) => void,
  ) {
    this.waiting = waiting;
    this.index = waiting.push(this) - 1;
    this.outcome = outcome;
    this.timeoutMs = timeoutMs;
    this.onResult = onResult;
    this.onError = onError;
  }

  get isWaiting(): boolean {
    return this.index >= 0;
  }

  resolve(result: unknown): void {
    this.leave();
    // The cast is safe because the types of `execute` and `read` are derived from the functions that produce their
    // results.
    this.onResult(result as never);
  }

  reject(error: unknown): void {
    this.leave();
    this.onError(error);
  }

  /**
   * Removes this call from `waiting` by moving the last call into its slot, which is several times faster than deleting
   * from a `Set`.
   */
  private leave(): void {
    if (!this.isWaiting) return;
    const last = this.waiting.pop()!;
    if (last !== this) this.waiting[(last.index = this.index)] = last;
    this.index = -1;
  }
}

export class Calls {
  private readonly waiting: Call[] = [];
  private readonly withdraw: (request: number) => void;
  private timer: ReturnType<typeof setTimeout> | undefined;

  /** @param withdraw - Stops repeating a command whose caller has given up. */
  constructor(withdraw: (request: number) => void) {
    this.withdraw = withdraw;
  }

  /** @throws RangeError for an invalid timeout. */
  add(outcome: Outcome, timeoutMs: number, resolve: (result: never) => void, reject: (error: unknown) => void): Call {
    const call = new Call(this.waiting, outcome, checkedTimeout(timeoutMs), resolve, reject);
    this.timer ??= setTimeout(() => this.sweep(), SWEEP_MS);
    return call;
  }

  rejectAll(errorFor: (outcome: Outcome) => Error): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    for (const call of this.waiting.slice()) call.reject(errorFor(call.outcome));
  }

  private sweep(): void {
    const nowMs = performance.now();
    const overdue = this.waiting.filter((call) => (call.deadlineMs ??= nowMs + call.timeoutMs) <= nowMs);
    for (const call of overdue) {
      if (call.request !== undefined) this.withdraw(call.request);
      const reason = `no result within ${call.timeoutMs} ms: check that a majority of the members is running and connected, and that the state machine keeps up`;
      call.reject(new QuorateError("unavailable", reason, call.outcome));
    }
    this.timer = this.waiting.length > 0 ? setTimeout(() => this.sweep(), SWEEP_MS) : undefined;
  }
}

/** @throws RangeError unless the timeout is a positive number. */
export function checkedTimeout(timeoutMs: number): number {
  if (typeof timeoutMs === "number" && timeoutMs > 0) return timeoutMs;
  throw new RangeError(`timeoutMs is ${timeoutMs}, but must be a positive number of milliseconds`);
}

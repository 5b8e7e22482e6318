/** Tracks pending `execute`, `read` and `request` calls, with one timer for all their deadlines. */

import { atMost, type CallOptions, cancelled, QuorateError } from "@quorate/calls";

import type { ResultReceiver } from "./jobs.ts";

/** Interval at which deadlines are checked. A timer for each call would cost as much as replicating its command. */
const SWEEP_MS = 50;
const ADVICE = "check that a majority of the members is running and connected, and that the state machine keeps up";

/** The outcome to report if a call fails. A read never has an effect, but a command may still be applied. */
type Outcome = QuorateError["outcome"];

export class Call implements ResultReceiver {
  outcome: Outcome;
  readonly timeoutMs: number;
  /**
   * When the call times out. The periodic deadline check sets this when it first sees the call, so calls that finish
   * quickly never read the clock.
   */
  deadlineMs: number | undefined;
  /** The id with which the command can be withdrawn, for as long as it may be sent again. */
  request: number | undefined;
  /** Called when the call ends, for example to stop listening to its signal. */
  detach: (() => void) | undefined;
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

  /** Calls `listener` when the call ends, in whatever way. */
  onEnd(listener: () => void): void {
    const { detach } = this;
    this.detach = () => {
      detach?.();
      listener();
    };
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
    this.detach?.();
  }
}

export class Calls {
  private readonly waiting: Call[] = [];
  private readonly timeoutMs: number;
  private readonly withdraw: (request: number) => void;
  private readonly advice: () => string | undefined;
  private timer: ReturnType<typeof setTimeout> | undefined;

  /**
   * @param timeoutMs - The timeout of a call that has none of its own.
   * @param withdraw - Stops repeating a command whose caller has given up.
   * @param advice - Returns what the error of a call that has timed out tells the user, or undefined for the usual
   *   advice.
   */
  constructor(
    timeoutMs: number,
    withdraw: (request: number) => void,
    advice: () => string | undefined = () => undefined,
  ) {
    this.timeoutMs = timeoutMs;
    this.withdraw = withdraw;
    this.advice = advice;
  }

  /** @param options - They must have passed `checkCall`. */
  add(
    outcome: Outcome,
    options: CallOptions | undefined,
    resolve: (result: never) => void,
    reject: (error: unknown) => void,
  ): Call {
    const call = new Call(this.waiting, outcome, options?.timeoutMs ?? this.timeoutMs, resolve, reject);
    this.timer ??= setTimeout(() => this.sweep(), SWEEP_MS);
    if (options?.signal !== undefined) this.listen(call, options.signal);
    return call;
  }

  /** Resolves when the calls that are waiting now have ended, or after `timeoutMs`. */
  async drained(timeoutMs: number): Promise<void> {
    if (this.waiting.length === 0 || timeoutMs === 0) return;
    const ended = this.waiting.map((call) => new Promise<void>((resolve) => call.onEnd(resolve)));
    await atMost(timeoutMs, Promise.all(ended));
  }

  rejectAll(errorFor: (outcome: Outcome) => Error): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    for (const call of this.waiting.slice()) this.giveUp(call, errorFor(call.outcome));
  }

  private listen(call: Call, signal: AbortSignal): void {
    const onAbort = (): void => this.giveUp(call, cancelled(signal, call.outcome));
    signal.addEventListener("abort", onAbort);
    call.detach = () => signal.removeEventListener("abort", onAbort);
  }

  private sweep(): void {
    const nowMs = performance.now();
    const overdue = this.waiting.filter((call) => (call.deadlineMs ??= nowMs + call.timeoutMs) <= nowMs);
    for (const call of overdue) {
      const reason = `no result within ${call.timeoutMs} ms: ${this.advice() ?? ADVICE}`;
      this.giveUp(call, new QuorateError("unavailable", reason, call.outcome));
    }
    this.timer = this.waiting.length > 0 ? setTimeout(() => this.sweep(), SWEEP_MS) : undefined;
  }

  private giveUp(call: Call, error: Error): void {
    call.reject(error);
    if (call.request !== undefined) this.withdraw(call.request);
  }
}

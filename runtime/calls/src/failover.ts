/**
 * The failover loop that all clients share. A call goes to the current node. If that node cannot serve it, the next
 * node becomes the current one for all calls. The call is then retried there, unless executing it twice could do harm.
 */

import { type CallOutcome, closed, QuorateError } from "./errors.ts";
import { Backoff, type PauseOptions } from "./time.ts";

export interface FailoverOptions {
  /** Whether to begin at a random endpoint, which spreads clients over the nodes. Default: at the first. */
  readonly isRandom?: boolean;
  /** Upper limit for the pause that follows each unsuccessful pass through all endpoints. Default 1 s. */
  readonly maxPauseMs?: number;
  /** Chooses the index of the endpoint that follows a failed one. Default: the next in the list. */
  readonly next?: (index: number) => number;
  /** Advice for the user, which is added to the error message if no node answers. */
  readonly advice?: string | undefined;
}

export interface RunOptions extends PauseOptions {
  /**
   * What the call does, which decides whether it may be retried:
   * - `none`: a read.
   * - `idempotent`: a write that may safely be executed twice.
   * - `once`: a write that is retried only if it was certainly not executed.
   */
  readonly effect: "none" | "idempotent" | "once";
  /** A `performance.now` time after which a failed attempt is not retried. Default: no deadline. */
  readonly deadline?: number;
  /**
   * Creates the error to throw if no node has served the call. Default: a `QuorateError` with the code `unavailable`.
   */
  readonly unavailable?: (failure: NodeFailure, outcome: CallOutcome) => unknown;
  /** Called after each failed attempt, with the error that the call would throw if it gave up now. */
  readonly onFailure?: ((error: unknown) => void) | undefined;
}

interface FailureOptions {
  /**
   * Whether retrying the call at this node is pointless. The call fails once every node has reported such a failure.
   */
  readonly isFinal?: boolean;
  /**
   * Whether the client should keep using this node despite the failure, for example because the node is the master and
   * is merely overloaded.
   */
  readonly keepsNode?: boolean;
  readonly cause?: unknown;
}

/**
 * An attempt throws this error if its node cannot serve, so that the call fails over. Any other error ends the call.
 */
export class NodeFailure extends Error {
  /**
   * `absent`: no process seems to listen. `rejected`: the request had no effect. `unknown`: it may have been executed.
   */
  readonly type: "absent" | "rejected" | "unknown";
  readonly isFinal: boolean;
  readonly keepsNode: boolean;

  constructor(type: NodeFailure["type"], reason: string, options: FailureOptions = {}) {
    super(reason, options);
    this.type = type;
    this.isFinal = options.isFinal ?? false;
    this.keepsNode = options.keepsNode ?? false;
  }
}

export class Failover {
  readonly endpoints: readonly string[];
  /** How many times the current node has changed. */
  moves = 0;
  isClosed = false;
  private readonly options: FailoverOptions;
  /** Index of the current node in `endpoints`. */
  private index: number;
  /** The pauses between retries that are under way. `close` ends them, because they keep the process alive. */
  private readonly pauses = new Set<AbortController>();

  /** @throws RangeError if `endpoints` is empty. */
  constructor(endpoints: readonly string[], options: FailoverOptions = {}) {
    if (endpoints.length === 0) throw new RangeError("no endpoints: give the address of a node");
    this.endpoints = endpoints;
    this.options = options;
    this.index = options.isRandom === true ? Math.floor(Math.random() * endpoints.length) : 0;
  }

  get current(): string {
    return this.endpoints[this.index]!;
  }

  /**
   * Retries a call on one node after another until an attempt succeeds.
   * @param attempt - Sends the request once, and waits for at most `leftMs`.
   * @throws QuorateError `unavailable` if no node served the call or the signal aborted, or `closed`. An attempt's
   *   error is passed on unless it is a `NodeFailure`.
   */
  async run<T>(attempt: (endpoint: string, leftMs: number) => Promise<T>, options: RunOptions): Promise<T> {
    const { effect, deadline = Infinity, signal } = options;
    let failures: Failures | undefined;
    while (!this.isClosed) {
      const { current, moves } = this;
      try {
        return await attempt(current, Math.max(1, deadline - performance.now()));
      } catch (error) {
        if (!(error instanceof NodeFailure)) throw error;
        failures ??= new Failures(error, this.backoff());
        failures.add(current, error, effect);
        options.onFailure?.(this.errorAfter(failures, options));
        // Move to the next node even if this call gives up now. Otherwise the next call would wait for the same failed
        // node.
        if (!error.keepsNode) this.moveToNext(moves);
      }
      const isOver =
        (effect === "once" && failures.outcome === "unknown") ||
        failures.areFinal(this.endpoints) ||
        performance.now() >= deadline;
      if (!isOver) await this.pause(failures.backoff, options);
      // The deadline may have passed during the pause. Another attempt would time out at once, and would turn a write
      // that every node has refused into one with an unknown outcome.
      if (isOver || signal?.aborted === true || performance.now() >= deadline) {
        throw this.errorAfter(failures, options);
      }
    }
    throw closed(failures?.outcome);
  }

  /**
   * Moves on to the next node. Does nothing if `moves` is out of date, which means that another call has already
   * moved on.
   */
  moveToNext(moves: number = this.moves): void {
    if (moves !== this.moves) return;
    this.prefer(this.options.next?.(this.index) ?? (this.index + 1) % this.endpoints.length);
  }

  /** Makes the endpoint with this index the current one. */
  prefer(index: number): void {
    this.index = index;
    this.moves++;
  }

  backoff(): Backoff {
    return new Backoff(this.endpoints.length, this.options.maxPauseMs);
  }

  /** Prevents any further attempt from starting. */
  close(): void {
    this.isClosed = true;
    for (const pause of this.pauses) pause.abort();
  }

  private async pause(backoff: Backoff, { signal, isBackground = false }: PauseOptions): Promise<void> {
    if (this.isClosed || signal?.aborted === true) return;
    const pause = new AbortController();
    const end = (): void => pause.abort();
    this.pauses.add(pause);
    signal?.addEventListener("abort", end);
    await backoff.wait({ signal: pause.signal, isBackground });
    signal?.removeEventListener("abort", end);
    this.pauses.delete(pause);
  }

  private errorAfter({ reported, outcome }: Failures, { unavailable }: RunOptions): unknown {
    if (this.isClosed) return closed(outcome);
    if (unavailable !== undefined) return unavailable(reported, outcome);
    if (reported.type !== "absent")
      return new QuorateError(
        "unavailable",
        reported.message,
        outcome,
        reported.cause === undefined ? {} : { cause: reported.cause },
      );
    const advice = this.options.advice === undefined ? "" : `: ${this.options.advice}`;
    const reason = `no node answers at ${this.endpoints.join(", ")}${advice} (${reported.message})`;
    return new QuorateError("unavailable", reason);
  }
}

/** The failed attempts of one call. */
class Failures {
  readonly backoff: Backoff;
  /**
   * The failure to report to the caller. The last failure of a running node is preferred, because it explains more than
   * "no answer".
   */
  reported: NodeFailure;
  outcome: CallOutcome = "never";
  /** The endpoints at which retrying is pointless, because their last failure had `isFinal` set. */
  private readonly final = new Set<string>();

  constructor(first: NodeFailure, backoff: Backoff) {
    this.reported = first;
    this.backoff = backoff;
  }

  add(endpoint: string, failure: NodeFailure, effect: RunOptions["effect"]): void {
    if (failure.type !== "absent" || this.reported.type === "absent") this.reported = failure;
    if (failure.type === "unknown" && effect !== "none") this.outcome = "unknown";
    if (failure.isFinal) this.final.add(endpoint);
    else this.final.delete(endpoint);
  }

  areFinal(endpoints: readonly string[]): boolean {
    return endpoints.every((endpoint) => this.final.has(endpoint));
  }
}

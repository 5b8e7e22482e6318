/**
 * The fail-over loop of all clients. A call goes to the current node. If that node cannot serve, the next one becomes current
 * for all calls, and the call is sent there, unless a second execution could do harm.
 */

import { type CallOutcome, closed, QuorateError } from "./errors.ts";
import { Backoff, type PauseOptions } from "./time.ts";

export interface FailoverOptions {
  /** Whether to begin at a random endpoint, which spreads clients over the nodes. Default: at the first. */
  readonly isRandom?: boolean;
  /** The longest pause after a round of attempts at all endpoints. Default 1 s. */
  readonly mostPauseMs?: number;
  /** Chooses the index of the endpoint that follows a failed one. Default: the next in the list. */
  readonly next?: (index: number) => number;
  /** What the user can do if no node answers. */
  readonly advice?: string | undefined;
}

export interface RunOptions extends PauseOptions {
  /**
   * - `none`: a read.
   * - `idempotent`: a change that may be executed twice.
   * - `once`: a change that is repeated only if it was certainly not executed.
   */
  readonly effect: "none" | "idempotent" | "once";
  /** By `performance.now`. No attempt follows a failure after it. Default: none. */
  readonly deadline?: number;
  /** Makes the error of a call that no node has served. Default: QuorateError `unavailable`. */
  readonly unavailable?: (failure: NodeFailure, outcome: CallOutcome) => unknown;
}

interface FailureOptions {
  /** Whether further attempts of this call at this node are of no use. The call ends when that holds for all nodes. */
  readonly isFinal?: boolean;
  /** Whether the node stays the current one, as an overloaded master does. */
  readonly stays?: boolean;
  readonly cause?: unknown;
}

/** Thrown by an attempt if its node cannot serve. Any other error ends the call. */
export class NodeFailure extends Error {
  /** `absent`: no process seems to listen. `rejected`: the request had no effect. `unknown`: it may have been executed. */
  readonly type: "absent" | "rejected" | "unknown";
  readonly isFinal: boolean;
  readonly stays: boolean;

  constructor(type: NodeFailure["type"], reason: string, options: FailureOptions = {}) {
    super(reason, options);
    this.type = type;
    this.isFinal = options.isFinal ?? false;
    this.stays = options.stays ?? false;
  }
}

export class Failover {
  readonly endpoints: readonly string[];
  /** Increases with each change of the current node. */
  generation = 0;
  isClosed = false;
  private readonly options: FailoverOptions;
  /** Of the current endpoint. */
  private index: number;

  /** @throws RangeError without endpoints */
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
   * Makes attempts until one succeeds.
   * @param attempt - Sends the request once, and waits for at most `leftMs`.
   * @throws QuorateError `unavailable`, also if the signal aborts, or `closed`; or the error of an attempt
   */
  async run<T>(
    attempt: (endpoint: string, leftMs: number) => Promise<T>,
    options: RunOptions,
  ): Promise<T> {
    const { effect, deadline = Infinity, signal } = options;
    let failures: Failures | undefined;
    while (!this.isClosed) {
      const { current, generation } = this;
      try {
        return await attempt(current, Math.max(1, deadline - performance.now()));
      } catch (error) {
        if (!(error instanceof NodeFailure)) throw error;
        failures ??= new Failures(error, this.backoff());
        failures.add(current, error, effect);
        // Also if this call ends here: the next one would wait for the same node.
        if (!error.stays) this.leave(generation);
      }
      const isOver =
        (effect === "once" && failures.outcome === "unknown") ||
        failures.areFinal(this.endpoints) ||
        performance.now() >= deadline;
      if (!isOver) await failures.backoff.wait(options);
      if (isOver || signal?.aborted === true) throw this.errorAfter(failures, options);
    }
    throw closed(failures?.outcome);
  }

  /** Makes the next node the current one, unless another call has changed the node since `generation`. */
  leave(generation: number = this.generation): void {
    if (generation !== this.generation) return;
    this.prefer(this.options.next?.(this.index) ?? (this.index + 1) % this.endpoints.length);
  }

  /** Makes the endpoint with this index the current one. */
  prefer(index: number): void {
    this.index = index;
    this.generation++;
  }

  backoff(): Backoff {
    return new Backoff(this.endpoints.length, this.options.mostPauseMs);
  }

  /** No further attempt begins. */
  close(): void {
    this.isClosed = true;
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
  /** The last failure of a running node, if there is one: it explains more than that of an absent one. */
  reported: NodeFailure;
  outcome: CallOutcome = "never";
  /** Endpoints at which the last failure was final. */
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

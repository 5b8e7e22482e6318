/**
 * Runs clients' commands and reads on a group, and reduces whatever happens to a fixed set of outcomes. Each wire
 * protocol maps those outcomes to its own error codes in one table.
 *
 * Every call gets exactly one outcome within the timeout, whatever happens to the cluster. A command whose effect is
 * unknown is never reported as refused, because a client that retried it could execute it twice.
 */

import { type ReplicaResponse, ValueLost } from "@quorate/consensus";
import type { Group, ReadLevel } from "@quorate/host";

import { type Clock, systemClock } from "./clock.ts";
import { type PendingCall, PendingCalls } from "./pending-calls.ts";

export type Outcome<Result> =
  | { readonly type: "done"; readonly result: Result }
  /** The call had no effect and will never have one. */
  | { readonly type: "refused"; readonly reason: Refusal }
  /**
   * The command had no effect, because it needs a damaged value of which no reachable member has a good copy. `text`
   * names the value.
   */
  | { readonly type: "refused"; readonly reason: "valueLost"; readonly text: string }
  /** There was no answer in time. The command may still be executed if it has reached any node's log. */
  | { readonly type: "timeout" }
  /** The outcome is unknown: the command may have been executed, or may be later. */
  | {
      readonly type: "unknown";
      /** `failed`: the answer could not be encoded. */
      readonly reason: "leaderLost" | "stopped" | "failed";
    };

export type Refusal =
  /** The command is larger than this service allows. */
  | "tooLarge"
  /** Too many calls are pending; the client may retry later. */
  | "tooManyPending"
  /** There is no leader, or it just changed; the client may retry at once. */
  | "unavailable"
  /** This node is stopping; the client may retry on another. */
  | "stopped"
  /** Some member runs a release that does not support this command yet. */
  | "unsupported";

export type Reply<Result> = (outcome: Outcome<Result>) => void;

/** The part of a {@link Group} that calls use. */
export type CallableGroup<Result> = Pick<Group<Result>, "submit" | "withdraw" | "whenReadable">;

export interface GroupCallsOptions {
  /** The timeout for a call. A call may take up to a third longer before it times out. Default 7 s. */
  readonly timeoutMs?: number;
  /** Maximum size of a command in bytes. Default 1.5 MiB. */
  readonly commandBytes?: number;
  /** Maximum number of pending calls. Default 100,000. */
  readonly pendingCalls?: number;
  /** Receives the errors that reply callbacks throw. The call then ends with the outcome `unknown`. */
  readonly onError: (error: unknown) => void;
  readonly clock?: Pick<Clock, "every">;
}

const TIMEOUT = { type: "timeout" } as const;
const STOPPED = { type: "unknown", reason: "stopped" } as const;
const FAILED = { type: "unknown", reason: "failed" } as const;

const ignore = (): void => {};

/** A call without an outcome yet. */
class Call<Result> implements PendingCall {
  /** The id of the request to the group, if this call is a command. */
  command: number | undefined;
  isOrdered = false;
  private reply: Reply<Result>;
  private readonly group: Pick<CallableGroup<unknown>, "withdraw">;
  private readonly onError: (error: unknown) => void;

  constructor(
    reply: Reply<Result>,
    group: Pick<CallableGroup<unknown>, "withdraw">,
    onError: (error: unknown) => void,
  ) {
    this.reply = reply;
    this.group = group;
    this.onError = onError;
  }

  end(outcome: Outcome<Result>): void {
    const { reply } = this;
    // Release the reply callback. The group may keep this object long after a timeout, until it has a response.
    this.reply = ignore;
    try {
      reply(outcome);
    } catch (error) {
      // Do not report a damaged value as an error. The value is being repaired, so the client can succeed on a retry or
      // at another member.
      const isLost = error instanceof ValueLost && outcome.type === "done";
      if (!isLost) this.onError(error);
      if (outcome === FAILED) return;
      this.reply = reply;
      this.end(isLost ? STOPPED : FAILED);
    }
  }

  expire(): void {
    // Withdraw the command. Otherwise it could be executed long after the client gave up, for example after a partition
    // heals.
    if (this.command !== undefined) this.group.withdraw(this.command, this.isOrdered);
    this.end(TIMEOUT);
  }
}

export class GroupCalls<Result> {
  private readonly group: CallableGroup<Result>;
  private readonly pending: PendingCalls<Call<never>>;
  private readonly commandBytes: number;
  private readonly pendingLimit: number;
  private readonly onError: (error: unknown) => void;
  private closed = false;

  constructor(group: CallableGroup<Result>, options: GroupCallsOptions) {
    this.group = group;
    this.pending = new PendingCalls(options.timeoutMs ?? 7000, options.clock ?? systemClock);
    this.commandBytes = options.commandBytes ?? 3 << 19;
    this.pendingLimit = options.pendingCalls ?? 100_000;
    this.onError = options.onError;
  }

  /** The number of calls that have no outcome yet. */
  get size(): number {
    return this.pending.size;
  }

  /**
   * Executes a command exactly once. `reply` is called once, possibly before this returns.
   * @param isOrdered - Passed to `Group.withdraw` if the call times out.
   */
  execute(command: Uint8Array, reply: Reply<Result>, isOrdered: boolean = false): void {
    const call = new Call(reply, this.group, this.onError);
    if (command.length > this.commandBytes) return call.end({ type: "refused", reason: "tooLarge" });
    if (this.refuses(call)) return;
    const entry = this.pending.add(call);
    call.isOrdered = isOrdered;
    call.command = this.group.submit(command, (response) => {
      if (this.pending.settle(entry)) call.end(commandOutcome(response));
    });
  }

  /**
   * Calls `reply` when this node's state machine is fresh enough for a read at `level`. A `linearizable` read sees
   * everything that was answered before the call, and a `local` read sees this node's current state.
   */
  read(level: ReadLevel, reply: Reply<void>): void {
    const call = new Call(reply, this.group, this.onError);
    if (this.refuses(call)) return;
    const entry = this.pending.add(call);
    this.group.whenReadable(level, (response) => {
      if (this.pending.settle(entry)) call.end(readOutcome(response));
    });
  }

  /**
   * Applies the call timeout to a slow operation, such as a membership change. If the promise rejects, the outcome
   * counts as unknown.
   */
  follow<T>(work: Promise<T>, reply: Reply<T>): void {
    const call = new Call(reply, this.group, this.onError);
    // The operation has already begun, so track it even if the limit on pending calls is reached.
    const entry = this.pending.add(call);
    const finish = (outcome: Outcome<T>): void => {
      if (this.pending.settle(entry)) call.end(outcome);
    };
    work.then(
      (result) => finish({ type: "done", result }),
      () => finish({ type: "unknown", reason: "leaderLost" }),
    );
  }

  /** Ends all pending calls as if they had timed out. */
  expireAll(): void {
    for (const call of this.pending.take()) call.expire();
  }

  /** Ends all pending calls and refuses new ones. */
  close(): void {
    this.closed = true;
    for (const call of this.pending.close()) call.end(STOPPED);
  }

  /** Refuses a call if too many are pending or this object is closed, and returns whether it did. */
  private refuses<T>(call: Call<T>): boolean {
    const isFull = this.pending.size >= this.pendingLimit;
    if (!isFull && !this.closed) return false;
    call.end({ type: "refused", reason: isFull ? "tooManyPending" : "stopped" });
    return true;
  }
}

function commandOutcome<Result>(response: ReplicaResponse<Result>): Outcome<Result> {
  if (response.type === "executed") return { type: "done", result: response.result };
  if (response.type === "valueLost") return { type: "refused", reason: "valueLost", text: response.reason };
  if (response.type !== "rejected") return { type: "unknown", reason: "leaderLost" };
  if (response.definite) return { type: "refused", reason: refusalOf(response.reason) };
  return response.reason === "stopped" ? STOPPED : { type: "unknown", reason: "leaderLost" };
}

/** Maps the response to a read onto an outcome. Every failed read counts as refused, because a read has no effect. */
function readOutcome(response: ReplicaResponse<unknown>): Outcome<void> {
  if (response.type === "readable") return { type: "done", result: undefined };
  const reason = response.type === "rejected" ? refusalOf(response.reason) : "unavailable";
  return { type: "refused", reason };
}

type Rejected = Extract<ReplicaResponse<unknown>, { type: "rejected" }>;

function refusalOf(reason: Rejected["reason"]): Refusal {
  switch (reason) {
    case "tooLarge":
    case "stopped":
    case "unsupported":
      return reason;
    case "overloaded":
      return "tooManyPending";
    case "notLeader":
    case "lostLeadership":
    case "transferring":
    case "timeout":
    case "stale":
    case "sealed":
      return "unavailable";
  }
}

/**
 * Runs commands and reads against the replicated group on behalf of gRPC calls, and converts their outcomes to etcd's
 * errors.
 */

import { ValueLost } from "@quorate/consensus";
import { type Clock, type GroupCalls, type Outcome, type Refusal } from "@quorate/service";
import { type ServerCall, Status, type StatusCode } from "@quorate/grpc";

import { type Caller } from "../state/auth/access.ts";
import { commandOf } from "../state/auth/guard.ts";
import { TAG } from "../state/commands.ts";
import { type Failure, FAILURES } from "../state/errors.ts";
import { type EtcdResult } from "../state/results.ts";
import { type AccessCheck, type Callers } from "./auth/callers.ts";
import { abort } from "./long-work.ts";
import type { WaitingRoom } from "./waiting-room.ts";

type Answer = readonly [StatusCode, string];

const REFUSED: Readonly<Record<Refusal, Answer>> = {
  tooLarge: [Status.invalidArgument, "etcdserver: request is too large"],
  tooManyPending: [Status.resourceExhausted, "etcdserver: too many requests"],
  unavailable: [Status.unavailable, "etcdserver: request timed out, possibly due to previous leader failure"],
  stopped: [Status.unavailable, "etcdserver: server stopped"],
  unsupported: [Status.failedPrecondition, "etcdserver: not capable"],
};
const TIMEOUT: Answer = [Status.unavailable, "etcdserver: request timed out"];
/**
 * The errors to report for a command whose outcome is unknown. etcd's clients understand each of these errors as "the
 * command may have been executed".
 */
const UNKNOWN: Readonly<Record<Extract<Outcome<never>, { type: "unknown" }>["reason"], Answer>> = {
  leaderLost: REFUSED.unavailable,
  stopped: REFUSED.stopped,
  failed: [Status.internal, "internal error"],
};

/** A linearizable read counts as slow after this time, as in etcd. */
const SLOW_READ_MS = 500;

export class Calls {
  /** Number of commands that got no result, because the group rejected them or their outcome is unknown. */
  failed = 0;
  /** Numbers of linearizable reads that the cluster has confirmed late, or not at all. */
  slowReads = 0;
  failedReads = 0;
  /** Total length in bytes of the commands that the group has got, and that still wait for their outcome. */
  private submittedBytes = 0;
  private readonly group: GroupCalls<EtcdResult>;
  private readonly callers: Callers;
  private readonly room: WaitingRoom;
  private readonly clock: Clock;

  constructor(group: GroupCalls<EtcdResult>, callers: Callers, room: WaitingRoom, clock: Clock) {
    this.room = room;
    this.clock = clock;
    this.group = group;
    this.callers = callers;
  }

  /** Total size in bytes of the requests that have been accepted, and may still be executed. */
  get pendingBytes(): number {
    return this.submittedBytes + this.room.bytes;
  }

  /**
   * Executes a command on behalf of the call's user. `onResult` is called unless the call has ended or the command was
   * rejected.
   * @param onLate - Receives the result if the call has already ended.
   */
  execute(
    call: ServerCall,
    command: Uint8Array,
    onResult: (result: EtcdResult) => void,
    onLate?: (result: EtcdResult) => void,
  ): void {
    // A command that cleans up after an ended call waits in the group, because the waiting room would drop it.
    if (this.room.mustWait(true) && !call.done) {
      return this.room.hold(call, true, command.length, () => this.execute(call, command, onResult, onLate));
    }
    const isRenewal = command[0] === TAG.leaseKeepAlive;
    const caller = this.callers.of(call, isRenewal);
    if ("type" in caller) return fail(call, caller);
    const signed = caller.authRevision === 0 ? command : commandOf(caller, command);
    let bytes = command.length;
    this.submittedBytes += bytes;
    this.group.execute(signed, (outcome) => {
      this.submittedBytes -= bytes;
      // Reset the size so that it is subtracted only once, because this callback is called a second time if it throws.
      bytes = 0;
      if (outcome.type !== "done") this.failed++;
      if (call.done) return outcome.type === "done" ? onLate?.(outcome.result) : undefined;
      if (outcome.type !== "done") return finish(call, outcome);
      const { result } = outcome;
      if (result.type !== "error") return onResult(result);
      if (result.message === FAILURES.resultLost.message) return fail(call, result);
      if (this.isOutdated(call, caller, isRenewal)) return this.execute(call, command, onResult, onLate);
      fail(call, result);
    });
  }

  /**
   * Performs a linearizable read: calls `onReadable` once the local store contains every write that was acknowledged
   * before now.
   * @param need - The permission that the call needs, or undefined if it needs none.
   * @param bytes - The size of the request, if it can be large. It counts towards the limit for waiting calls.
   */
  whenReadable(call: ServerCall, need: AccessCheck | undefined, onReadable: () => void, bytes: number = 0): void {
    if (this.room.mustWait(true)) {
      return this.room.hold(call, true, bytes, () => this.whenReadable(call, need, onReadable, bytes));
    }
    const beganMs = this.clock.now();
    this.group.read("linearizable", (outcome) => {
      if (this.clock.now() - beganMs > SLOW_READ_MS) this.slowReads++;
      if (outcome.type !== "done") this.failedReads++;
      if (call.done) return;
      if (outcome.type !== "done") return finish(call, outcome);
      this.readNow(call, need, onReadable);
    });
  }

  /** Answers a read from the current state of this member. */
  readNow(call: ServerCall, need: AccessCheck | undefined, respond: () => void): void {
    if (need !== undefined && this.refuses(call, need)) return;
    try {
      respond();
    } catch (error) {
      if (!(error instanceof ValueLost)) throw error;
      abort(call, error);
    }
  }

  /** Ends a call if its user lacks a permission, and returns whether it did. */
  refuses(call: ServerCall, need: AccessCheck): boolean {
    const denial = this.callers.denialOf(call, need);
    if (denial !== undefined) fail(call, denial);
    return denial !== undefined;
  }

  /**
   * Waits for a slow operation and passes its result to `onDone`. If the operation does not succeed in time, the call
   * ends with a timeout.
   */
  follow<T>(call: ServerCall, work: Promise<T>, onDone: (result: T) => void): void {
    this.group.follow(work, (outcome) => {
      if (call.done) return;
      if (outcome.type === "done") onDone(outcome.result);
      else call.finish(...TIMEOUT);
    });
  }

  /**
   * Whether a rejected command should be retried because users or roles have changed since we identified its caller.
   * The only cause of the rejection may then be that this member's list of users was stale. Retrying is safe, because a
   * rejected command has no effect.
   */
  private isOutdated(call: ServerCall, caller: Caller, isRenewal: boolean): boolean {
    const now = this.callers.of(call, isRenewal);
    return !("type" in now) && now.authRevision > caller.authRevision;
  }
}

/** Ends a call with an error of the store. */
export function fail(call: ServerCall, failure: Failure): void {
  // The cast is safe because the store's failures carry gRPC status codes.
  call.finish(failure.code as StatusCode, failure.message);
}

function finish(call: ServerCall, outcome: Exclude<Outcome<never>, { type: "done" }>): void {
  switch (outcome.type) {
    case "refused":
      if (outcome.reason === "valueLost") return call.finish(Status.dataLoss, `etcdserver: ${outcome.text}`);
      return call.finish(...REFUSED[outcome.reason]);
    case "unknown":
      return call.finish(...UNKNOWN[outcome.reason]);
    case "timeout":
      return call.finish(...TIMEOUT);
  }
}

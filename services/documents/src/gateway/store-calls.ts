/**
 * Sends commands and reads to the replicated store. A command may have any length, because a long one is split over
 * several log entries.
 */

import { encode } from "@quorate/kernel";
import { type CallableGroup, type Clock, GroupCalls, type Outcome, type Reply } from "@quorate/service";

import { commandCodec, type DocumentCommand, type DocumentResult } from "../state/commands.ts";

export interface StoreCallsOptions {
  readonly group: CallableGroup<DocumentResult>;
  readonly clock: Clock;
  /** Returns a random integer below 2^32. */
  readonly randomId: () => number;
  /** Longer commands are cut into parts of this length. Default and maximum: 1 MiB. */
  readonly partBytes?: number;
  readonly onError: (error: unknown) => void;
}

const PART_BYTES = 1 << 20;
/**
 * How long a call waits for a leader. Waiting is cheaper than a timeout, which forces the client to reconnect. But
 * waiting more than 30 s would be useless, because clients reconnect by themselves after that much silence.
 */
const TIMEOUT_MS = 20_000;
const NOT_EXECUTED = { type: "refused", reason: "unavailable" } as const;

export class StoreCalls {
  readonly partBytes: number;
  private readonly calls: GroupCalls<DocumentResult>;
  private readonly randomId: () => number;

  constructor({ group, clock, randomId, partBytes = PART_BYTES, onError }: StoreCallsOptions) {
    this.calls = new GroupCalls(group, { clock, onError, timeoutMs: TIMEOUT_MS });
    this.partBytes = partBytes;
    this.randomId = randomId;
  }

  /** Number of calls that have no outcome yet. */
  get size(): number {
    return this.calls.size;
  }

  /**
   * Makes a linearizable read. It replies with true once this node has all edits that were stored before the call, and
   * with false if it cannot reach a majority.
   */
  catchUp(reply: (isCurrent: boolean) => void): void {
    this.calls.read("linearizable", ({ type }) => reply(type === "done"));
  }

  /** Executes a command atomically and at most once. If it is split into parts, later commands may overtake it. */
  execute(command: DocumentCommand, reply: Reply<DocumentResult>): void {
    const bytes = encode(commandCodec, command);
    if (bytes.length <= this.partBytes) this.calls.execute(bytes, reply);
    else this.executeParts(this.randomId(), 0, bytes, reply);
  }

  close(): void {
    this.calls.close();
  }

  /** Submits a long command one part at a time, so that other clients' edits do not have to wait behind all of it. */
  private executeParts(id: number, index: number, rest: Uint8Array, reply: Reply<DocumentResult>): void {
    const bytes = rest.subarray(0, this.partBytes);
    const isLast = bytes.length === rest.length;
    const part = encode(commandCodec, { type: "part", id, index, isLast, bytes });
    this.calls.execute(part, (outcome) => {
      if (isRefused(outcome, "incomplete")) reply(NOT_EXECUTED);
      else if (isLast) reply(outcome);
      else if (outcome.type !== "done" || outcome.result.type !== "done") reply(NOT_EXECUTED);
      else this.executeParts(id, index + 1, rest.subarray(bytes.length), reply);
    });
  }
}

/** Whether the store has refused a command for this reason. */
export function isRefused(
  outcome: Outcome<DocumentResult>,
  reason: Extract<DocumentResult, { type: "refused" }>["reason"],
): boolean {
  if (outcome.type !== "done") return false;
  return outcome.result.type === "refused" && outcome.result.reason === reason;
}

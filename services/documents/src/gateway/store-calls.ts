/** Commands and reads of the replicated store. A command may have any length: a long one takes several entries of the log. */

import { encode } from "@quorate/kernel";
import {
  type CallableGroup,
  type Clock,
  GroupCalls,
  type Outcome,
  type Reply,
} from "@quorate/service";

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
 * Time for which a call waits for a leader. Then its client connects again, which costs more than to wait; after 30 s
 * without a message it would do so by itself.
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

  /** Calls without an outcome yet. */
  get size(): number {
    return this.calls.size;
  }

  /** Replies with true when this node has all edits that were stored before the call; with false if it reaches no majority. */
  catchUp(reply: (isCurrent: boolean) => void): void {
    this.calls.read("linearizable", ({ type }) => reply(type === "done"));
  }

  /** Executes a command at most once, as a whole. Later commands may overtake one with several parts. */
  execute(command: DocumentCommand, reply: Reply<DocumentResult>): void {
    const bytes = encode(commandCodec, command);
    if (bytes.length <= this.partBytes) this.calls.execute(bytes, reply);
    else this.executeParts(this.randomId(), 0, bytes, reply);
  }

  close(): void {
    this.calls.close();
  }

  /** One part at a time, so that the edits of other clients do not wait behind all. */
  private executeParts(
    id: number,
    index: number,
    rest: Uint8Array,
    reply: Reply<DocumentResult>,
  ): void {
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

import { type CallOutcome, QuorateError, type QuorateErrorCode } from "@quorate/calls";
import type { RefusalCode } from "@quorate/locks";

/** `unreachable`: no master has answered within the grace period. `closed`: the client was closed. */
export type ChubbyReason = RefusalCode | "unreachable" | "closed";

/** All other reasons have the code `refused`. */
const CODES: Partial<Record<ChubbyReason, QuorateErrorCode>> = {
  unreachable: "unavailable",
  closed: "closed",
  lockLost: "lost",
  staleSequencer: "lost",
};

/** A failed call of a cell. docs/guides/chubby.md says what a program should do about each reason. */
export class ChubbyError extends QuorateError {
  override readonly name = "ChubbyError";
  readonly reason: ChubbyReason;

  constructor(reason: ChubbyReason, message: string, outcome: CallOutcome = "never") {
    super(CODES[reason] ?? "refused", message, outcome);
    this.reason = reason;
  }
}

/** Whether an error is a ChubbyError with one of the reasons. */
export function hasReason(error: unknown, ...reasons: readonly ChubbyReason[]): boolean {
  return error instanceof ChubbyError && reasons.includes(error.reason);
}

/** Calls that change no file and no lock. */
const READS = new Set(["begin", "get", "list", "lock", "check"]);

export function isRead(call: string): boolean {
  return READS.has(call);
}

/** The master's refusal of a call. The outcome of an earlier copy of a change is lost with its session. */
export function refusal(call: string, reason: ChubbyReason, message: string): ChubbyError {
  return new ChubbyError(
    reason,
    message,
    reason === "expired" && !isRead(call) ? "unknown" : "never",
  );
}

export function closed(outcome: CallOutcome = "never"): ChubbyError {
  return new ChubbyError("closed", "the client is closed", outcome);
}

/** Calls an event handler of the program. Its exceptions are uncaught ones of the process, and do not end the session. */
export function callHandler(handler: () => void): void {
  try {
    handler();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

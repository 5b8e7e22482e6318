import { type CallOutcome, QuorateError, type QuorateErrorCode } from "@quorate/calls";
import type { RefusalCode } from "@quorate/chubby-protocol";

/** `unreachable`: no master has answered in time. `closed`: the client or the file was closed. */
export type ChubbyReason = RefusalCode | "unreachable" | "closed";

/** The general error code for each reason. Reasons that are not listed get the code `refused`. */
const CODES: Partial<Record<ChubbyReason, QuorateErrorCode>> = {
  unreachable: "unavailable",
  closed: "closed",
  busy: "busy",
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

/**
 * Builds the error for a call that the master refused. If a change is refused because its session has expired, the
 * outcome is unknown: an earlier try may have succeeded, and its result was lost with the session.
 */
export function refusal(call: string, reason: ChubbyReason, message: string): ChubbyError {
  return new ChubbyError(reason, message, reason === "expired" && !isRead(call) ? "unknown" : "never");
}

export function closed(outcome: CallOutcome = "never"): ChubbyError {
  return new ChubbyError("closed", "the client is closed", outcome);
}

/** Creates the error of a call whose own `timeoutMs` has passed. */
export function late(code: "busy" | "unavailable", message: string, outcome: CallOutcome): ChubbyError {
  return new ChubbyError(code === "busy" ? code : "unreachable", message, outcome);
}

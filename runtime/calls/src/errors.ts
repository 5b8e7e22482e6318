/**
 * - `unavailable`: no node could serve the call in time.
 * - `refused`: a node has rejected the call. The message has its reason.
 * - `lost`: the lock, the leadership or the lease has ended.
 * - `compacted`: the changes since the requested revision are no longer stored, or the cluster was restored. Read the keys again.
 * - `conflict`: other clients kept changing the keys of a transaction.
 * - `busy`: another client holds the lock.
 * - `aborted`: a transaction across databases was aborted.
 * - `participant`: a database or service of a transaction has failed.
 * - `closed`: the client was closed.
 */
export type QuorateErrorCode =
  | "unavailable"
  | "refused"
  | "lost"
  | "compacted"
  | "conflict"
  | "busy"
  | "aborted"
  | "participant"
  | "closed";

/**
 * Whether a failed call may have had an effect.
 * - `never`: the call changed nothing and never will, so a retry is safe.
 * - `unknown`: the call may have been executed, or may still be executed later.
 */
export type CallOutcome = "never" | "unknown";

const BRAND = Symbol.for("quorate.error");

/** The error class that all Quorate clients throw. Errors of individual services, such as `ChubbyError`, extend it. */
export class QuorateError extends Error {
  override readonly name: string = "QuorateError";
  readonly code: QuorateErrorCode;
  readonly outcome: CallOutcome;
  /** The error message without the remark that the outcome is unknown. */
  readonly summary: string;

  constructor(
    code: QuorateErrorCode,
    reason: string,
    outcome: CallOutcome = "never",
    options?: { readonly cause?: unknown },
  ) {
    super(
      outcome === "never" ? reason : `${reason}; it is unknown whether it was executed`,
      options,
    );
    this.summary = reason;
    this.code = code;
    this.outcome = outcome;
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** Makes `instanceof` work across bundles, each of which has its own copy of this class. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (this !== QuorateError) return super[Symbol.hasInstance](value);
    return typeof value === "object" && value !== null && BRAND in value;
  }
}

/** Whether an error is a QuorateError with one of the codes. */
export function hasCode(error: unknown, ...codes: readonly QuorateErrorCode[]): boolean {
  return error instanceof QuorateError && codes.includes(error.code);
}

export function closed(outcome: CallOutcome = "never"): QuorateError {
  return new QuorateError("closed", "the client is closed", outcome);
}

/**
 * What went wrong in a failed call. Each code has an entry on the troubleshooting page, which says what to do.
 *
 * - `unavailable`: no node could serve the call in time. See docs/troubleshooting.md#unavailable
 * - `refused`: a node has rejected the call. The message has its reason. See docs/troubleshooting.md#refused
 * - `lost`: the lock, the leadership or the lease has ended. See docs/troubleshooting.md#lost
 * - `compacted`: a watch may have missed changes, so read the keys again. See docs/troubleshooting.md#compacted
 * - `conflict`: other clients kept changing the keys of a transaction. See docs/troubleshooting.md#conflict
 * - `busy`: another client holds the lock. See docs/troubleshooting.md#busy
 * - `aborted`: a transaction across databases was aborted. See docs/troubleshooting.md#aborted
 * - `participant`: a database or service of a transaction has failed. See docs/troubleshooting.md#participant
 * - `storage`: a member's data directory is in use, damaged or failing. See docs/troubleshooting.md#storage
 * - `address`: a member cannot listen on its address. See docs/troubleshooting.md#address
 * - `cancelled`: the call's `signal` has aborted. See docs/troubleshooting.md#cancelled
 * - `closed`: the client or the member was closed. See docs/troubleshooting.md#closed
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
  | "storage"
  | "address"
  | "cancelled"
  | "closed";

/**
 * Whether a failed call may have had an effect.
 * - `never`: the call changed nothing and never will, so a retry is safe.
 * - `unknown`: the call may have been executed, or may still be executed later.
 */
export type CallOutcome = "never" | "unknown";

const BRAND = Symbol.for("quorate.error");

/**
 * Returns the path of an entry on the troubleshooting page. It leads to the copy that comes with the package, which
 * matches the installed release and needs no network.
 */
export function helpAt(anchor: string): string {
  return `node_modules/quorate/docs/troubleshooting.md#${anchor}`;
}

/** The error class that all Quorate clients throw. Errors of individual services, such as `ChubbyError`, extend it. */
export class QuorateError extends Error {
  override readonly name: string = "QuorateError";
  readonly code: QuorateErrorCode;
  readonly outcome: CallOutcome;
  /** The error message without the remark that the outcome is unknown. */
  readonly summary: string;
  /**
   * Where to read what this code means and what to do. It is a field and not a getter, so that Node prints it with the
   * error.
   */
  readonly help: string;

  constructor(
    code: QuorateErrorCode,
    reason: string,
    outcome: CallOutcome = "never",
    options?: { readonly cause?: unknown },
  ) {
    super(outcome === "never" ? reason : `${reason}; it is unknown whether it was executed`, options);
    this.summary = reason;
    this.code = code;
    this.outcome = outcome;
    this.help = helpAt(code);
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

import { type CallOutcome, QuorateError, type QuorateErrorCode } from "@quorate/calls";

/** Why a call of the mesh has failed. It says more than the error's `code`, which is given in parentheses. */
export type MeshReason =
  /** A seed has another `secret`, or another name as its `cluster` (`refused`). */
  | "wrongSecret"
  /** This member reaches a seed, but the seed cannot connect to this member's address (`address`). */
  | "unreachable"
  /** A name already has data of another type (`refused`). */
  | "wrongType"
  /**
   * Too few replicas have confirmed the writes in time. The writes are kept, and may still reach them (`unavailable`).
   */
  | "timeout"
  /** The other members have dropped (pruned) this member, and its writes may be lost (`lost`). */
  | "pruned"
  /** This member was closed, or has stopped because its disk has failed (`closed`). */
  | "closed";

const CODES: Readonly<Record<MeshReason, QuorateErrorCode>> = {
  wrongSecret: "refused",
  unreachable: "address",
  wrongType: "refused",
  timeout: "unavailable",
  pruned: "lost",
  closed: "closed",
};

/** A failed call of the mesh. Invalid arguments throw a `TypeError` or a `RangeError` instead. */
export class MeshError extends QuorateError {
  override readonly name = "MeshError";
  readonly reason: MeshReason;

  /** @internal */
  constructor(reason: MeshReason, message: string, outcome: CallOutcome = "never", options?: ErrorOptions) {
    super(CODES[reason], message, outcome, options);
    this.reason = reason;
  }
}

/** A problem that does not stop the member. It goes to the `logger`, with its `reason` as a field. */
export interface Warning {
  readonly reason:
    | "wrongSecret"
    | "wrongType"
    | "alone"
    | "missed"
    | "pruned"
    | "undelivered"
    | "unreachable"
    | "timeout"
    | "lastCopy"
    | "clock";
  readonly message: string;
  /** The other end of the connection that the warning is about, if it is about one. */
  readonly address?: string;
}

export type MeshErrorCode =
  /** A member has another secret, or none. */
  | "wrongSecret"
  /** A name is used with two types. */
  | "wrongType"
  /** This member has seeds, but has had no contact with any other member for a while. Only reported as a warning. */
  | "alone"
  /** Published messages have not reached this member. Reported as a warning if the `missed` event has no listener. */
  | "missed"
  /** A name, a key, a message or a value exceeds its limit. */
  | "tooLarge"
  /** No seed has answered, or a connection was rejected. Only reported as a warning. */
  | "unreachable"
  /**
   * Too few replicas confirmed the writes in time, or a join finished without receiving the data. The writes are kept,
   * and may still reach the replicas.
   */
  | "timeout"
  /** The other members have dropped (pruned) this member, and its writes may be lost. */
  | "pruned"
  /** This member has left, or its disk has failed. */
  | "closed";

/** A failure of the mesh. Invalid arguments throw a `TypeError` or a `RangeError` instead. */
export class MeshError extends Error {
  override readonly name = "MeshError";
  readonly code: MeshErrorCode;

  constructor(code: MeshErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

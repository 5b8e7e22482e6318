export type MeshErrorCode =
  /** A member has another secret, or none. */
  | "wrongSecret"
  /** A name is used with two types. */
  | "wrongType"
  /** A name, a key or a value exceeds its limit. */
  | "tooLarge"
  /** No seed has answered, or a connection was rejected. Only reported as a warning. */
  | "unreachable"
  /** Too few replicas have confirmed in time; the writes stay, and may still reach them. Or a join has ended without the data. */
  | "timeout"
  /** This member was pruned, and its writes may be lost. */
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

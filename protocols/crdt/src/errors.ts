/** Why a replica rejects received bytes. */
export type CrdtErrorCode =
  /** Invalid bytes: truncated, corrupted or forged. */
  | "malformed"
  /**
   * The bytes give a field, or the whole value, another type than this replica's schema does. The message names the
   * field.
   */
  | "wrongType"
  /**
   * Two replicas use the same actor. The bytes have unknown changes under this replica's own actor, or contradict known
   * changes of another.
   */
  | "duplicateActor"
  /** Changes or times are further in the future than the limits allow. */
  | "ahead"
  /**
   * Earlier changes are missing: the bytes were encoded for a version that this replica has not reached, garbage was
   * collected, or there are more gaps than the limits allow.
   */
  | "gap"
  /** A clock, a length or a nesting depth is larger than a replica can store. */
  | "tooLarge"
  /** More actors than the limits allow. */
  | "tooManyActors";

/** Received bytes, or the first edit of one actor too many, were rejected; the replica is unchanged. */
export class CrdtError extends Error {
  override readonly name = "CrdtError";
  readonly code: CrdtErrorCode;

  constructor(code: CrdtErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

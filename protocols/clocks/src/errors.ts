/** The reasons why an operation on a clock can fail. */
export type ClockErrorCode =
  /** A counter would exceed 2^53 - 1, the highest exact integer, or an interval tree stamp would get too deep. */
  | "overflow"
  /** A remote time is further ahead than allowed. */
  | "ahead"
  /** Two stamps of an interval tree clock cannot be joined, because their identities overlap. */
  | "overlap"
  /** An anonymous stamp cannot have an event, since it owns no identity. */
  | "anonymous"
  /** The JSON is not a valid clock. */
  | "malformed";

/** Thrown when an operation on a clock fails. The clock is left unchanged, and the message says what to do. */
export class ClockError extends Error {
  override readonly name = "ClockError";
  readonly code: ClockErrorCode;

  constructor(code: ClockErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Returns the counter unchanged, or throws `overflow` if it exceeds the highest exact integer. */
export function countable(counter: number): number {
  if (counter <= Number.MAX_SAFE_INTEGER) return counter;
  throw new ClockError("overflow", "the counter would exceed 2^53 - 1; start a new actor");
}

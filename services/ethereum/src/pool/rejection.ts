/**
 * Thrown when the pool rejects a transaction. The message must match go-ethereum's, because clients identify errors by
 * their text and report any other text as an unknown error.
 */
export class Rejection extends Error {
  override readonly name = "Rejection";
}

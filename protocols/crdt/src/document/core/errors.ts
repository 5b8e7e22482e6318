/** The errors of a document. */

import { MalformedInput } from "@quorate/kernel";

/**
 * - `malformed`: the bytes are not an update, state vector, snapshot or message.
 * - `too-large`: a clock, a length or a nesting depth beyond what a document holds.
 * - `duplicate-client`: another client uses this replica's client id; see {@link Doc.become}.
 * - `pending-full`: too many bytes wait for updates that have not arrived.
 * - `out-of-range`: an index or a length outside of the sequence.
 * - `wrong-type`: a shared type was opened as another kind than it is.
 * - `detached`: the shared type was deleted.
 * - `unsupported-value`: a value that an update cannot hold.
 * - `collected`: history was requested from a document that collects its garbage.
 */
export type DocumentErrorCode =
  | "malformed"
  | "too-large"
  | "duplicate-client"
  | "pending-full"
  | "out-of-range"
  | "wrong-type"
  | "detached"
  | "unsupported-value"
  | "collected";

/** The error class of this package. A document that throws it is unchanged. */
export class DocumentError extends Error {
  override readonly name = "DocumentError";
  readonly code: DocumentErrorCode;

  constructor(code: DocumentErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Converts a reader's `MalformedInput` into a `DocumentError`, so that callers see only one error class for bad bytes.
 * Any other error is returned unchanged.
 */
export function refusal(error: unknown): unknown {
  if (error instanceof MalformedInput) return new DocumentError("malformed", error.message);
  return error;
}

/** Accepts the bytes that callers pass, and gives helpful errors when they are not what was expected. */

import { DocumentError } from "../core/errors.ts";
import { MAGIC } from "./stored-form.ts";

/** Encoded data as it arrives: Node delivers a `Buffer`, a browser's WebSocket an `ArrayBuffer`. */
export type Bytes = Uint8Array | ArrayBuffer;

/**
 * Returns the input as a `Uint8Array`, without copying it.
 * @throws DocumentError `malformed` for anything else than bytes.
 */
export function bytesOf(input: Bytes): Uint8Array {
  if (input instanceof Uint8Array) return input;
  // `instanceof` fails for bytes from another realm, such as an iframe or a test environment.
  if (ArrayBuffer.isView(input)) {
    const { buffer, byteOffset, byteLength } = input as ArrayBufferView;
    return new Uint8Array(buffer, byteOffset, byteLength);
  }
  const name = Object.prototype.toString.call(input).slice("[object ".length, -1);
  if (name === "ArrayBuffer" || name === "SharedArrayBuffer") return new Uint8Array(input);
  const remedy = name === "Blob" ? '; set the binaryType of the WebSocket to "arraybuffer"' : "";
  throw new DocumentError(
    "malformed",
    `a Uint8Array or an ArrayBuffer is expected, not a value of type ${name}${remedy}`,
  );
}

/**
 * Improves the error for bytes that are not an update. If they look like a saved document or a sync message, the new
 * error says so.
 */
export function notAnUpdate(bytes: Uint8Array, error: unknown): unknown {
  if (!(error instanceof DocumentError) || error.code !== "malformed") return error;
  if (MAGIC.every((byte, i) => bytes[i] === byte)) {
    return new DocumentError("malformed", "this is a stored document, not an update: use load()");
  }
  if (bytes.length > 2 && bytes[0]! <= 2 && bytes[1] === bytes.length - 2) {
    const remedy = "apply the update that it contains";
    return new DocumentError("malformed", `this is a sync message, not an update: ${remedy}`);
  }
  return error;
}

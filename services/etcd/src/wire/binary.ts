/**
 * Keys as binary strings: one character per byte, 0 to 255.
 *
 * Such strings can be compared with `<` and used as keys of a `Map`, unlike `Uint8Array`s.
 */

import { type Writer } from "@quorate/kernel";

/** A key, or the end of a range: one character per byte. */
export type Binary = string;

/**
 * The function behind `toString("latin1")`, which Node's types omit. It takes any `Uint8Array`, so no `Buffer` is
 * created.
 */
const { latin1Slice } = Buffer.prototype as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string;
};

/** The bytes `[start, end)` as a binary string. */
export function binaryOf(bytes: Uint8Array, start: number = 0, end: number = bytes.length): Binary {
  return latin1Slice.call(bytes, start, end);
}

/** The bytes of a binary string. Characters above 255 are truncated to 8 bits. */
export function bytesOf(binary: Binary): Uint8Array {
  const bytes = new Uint8Array(binary.length);
  copyBinary(binary, bytes, 0);
  return bytes;
}

/** Copies the bytes of a binary string. */
export function copyBinary(binary: Binary, into: Uint8Array, start: number): void {
  for (let at = 0; at < binary.length; at++) into[start + at] = binary.charCodeAt(at);
}

/** Appends the bytes of a binary string, without a length. */
export function writeBinary(writer: Writer, binary: Binary): void {
  writer.reserve(binary.length);
  copyBinary(binary, writer.bytes, writer.length);
  writer.length += binary.length;
}

/** The `rangeEnd` of an open-ended range: `"\0"` requests every key from the range's start on. */
export const NO_END: Binary = "\0";

/** The end of the range of all keys that begin with `prefix`. */
export function prefixEnd(prefix: Binary): Binary {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const code = prefix.charCodeAt(at);
    if (code < 0xff) return prefix.slice(0, at) + String.fromCharCode(code + 1);
  }
  return NO_END;
}

/** Converts the end of a range for the tree; `undefined` stands for no end. */
export function endOf(rangeEnd: Binary): Binary | undefined {
  return rangeEnd === NO_END ? undefined : rangeEnd;
}

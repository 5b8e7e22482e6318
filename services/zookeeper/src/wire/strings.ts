/** Node's own conversions between bytes and strings. They accept any `Uint8Array` and are faster than `TextDecoder`. */

import { Buffer } from "node:buffer";

interface Conversions {
  utf8Slice(this: Uint8Array, start: number, end: number): string;
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, value: string, offset: number): number;
}
const conversions = Buffer.prototype as unknown as Conversions;

export function textAt(bytes: Uint8Array, start: number, end: number): string {
  return conversions.utf8Slice.call(bytes, start, end);
}

/** Bytes as a string with one character per byte, as the tree stores them. */
export function binaryAt(bytes: Uint8Array, start: number, end: number): string {
  return conversions.latin1Slice.call(bytes, start, end);
}

/** Writes a string with one character per byte into `bytes`, and returns the number of bytes written. */
export function writeBinary(bytes: Uint8Array, value: string, offset: number): number {
  return conversions.latin1Write.call(bytes, value, offset);
}

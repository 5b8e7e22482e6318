/**
 * The primitives of the Yjs v1 format that the kernel's codecs lack: signed integers with a sign bit, and reading
 * without a call per byte.
 *
 * Lengths of strings are in UTF-16 units everywhere; the wire format is UTF-8.
 */

import { MalformedInput, type Reader, readUtf8, text as textCodec, uint, type Writer } from "@quorate/kernel";

import { DocumentError } from "../core/errors.ts";

/** Clocks, lengths and counts are stored in 32-bit columns. */
export const MAX_CLOCK = 0x7fff_ffff;

/** Writes an unsigned variable-length integer. The caller must have reserved ten bytes. */
export function putUint(writer: Writer, value: number): void {
  const { bytes } = writer;
  let { length } = writer;
  while (value > 0x7fff_ffff) {
    bytes[length++] = (value % 0x80) | 0x80;
    value = Math.floor(value / 0x80);
  }
  while (value >= 0x80) {
    bytes[length++] = (value & 0x7f) | 0x80;
    value >>>= 7;
  }
  bytes[length++] = value;
  writer.length = length;
}

/** Reserves room and writes an unsigned integer. */
export function writeUint(writer: Writer, value: number): void {
  writer.reserve(10);
  putUint(writer, value);
}

export function takeUint(reader: Reader): number {
  const { bytes, offset } = reader;
  const first = bytes[offset];
  if (first !== undefined && first < 0x80) {
    reader.offset = offset + 1;
    return first;
  }
  // Most clocks and lengths have two or three bytes: read them without a call for each.
  const second = bytes[offset + 1];
  if (second === undefined) return uint.read(reader);
  if (second < 0x80) {
    reader.offset = offset + 2;
    return (first! & 0x7f) | (second << 7);
  }
  const third = bytes[offset + 2];
  if (third === undefined || third >= 0x80) return uint.read(reader);
  reader.offset = offset + 3;
  return (first! & 0x7f) | ((second & 0x7f) << 7) | (third << 14);
}

/** Reads an unsigned integer that must fit into a 32-bit column. */
export function takeSmall(reader: Reader): number {
  const value = takeUint(reader);
  if (value > MAX_CLOCK) throw new DocumentError("too-large", `${value} is more than 2^31`);
  return value;
}

/**
 * Reads a count of elements that each take at least one byte, and rejects a count that the remaining input cannot hold.
 */
export function takeCount(reader: Reader): number {
  const value = takeUint(reader);
  if (value > reader.left) throw new DocumentError("malformed", "more items than bytes");
  return value;
}

export function takeBytes(reader: Reader): Uint8Array {
  return reader.take(takeUint(reader));
}

export function writeBytes(writer: Writer, bytes: Uint8Array): void {
  writeUint(writer, bytes.length);
  writer.raw(bytes);
}

/** Writes a signed variable-length integer. The first byte holds the sign and the lowest six bits of the magnitude. */
export function writeInt(writer: Writer, value: number): void {
  writer.reserve(10);
  const negative = value === 0 ? 1 / value < 0 : value < 0;
  const magnitude = Math.abs(value);
  const rest = Math.floor(magnitude / 64);
  writer.bytes[writer.length++] = (rest > 0 ? 0x80 : 0) | (negative ? 0x40 : 0) | (magnitude % 64);
  if (rest > 0) putUint(writer, rest);
}

export function takeInt(reader: Reader): number {
  const first = reader.byte();
  let magnitude = first & 0x3f;
  if (first >= 0x80) magnitude += takeUint(reader) * 64;
  return (first & 0x40) === 0 ? magnitude : -magnitude;
}

/** Writes `text` from unit `from` on: the length, then UTF-8. Unpaired surrogates become U+FFFD. */
export function writeText(writer: Writer, text: string, from = 0): void {
  textCodec.write(writer, from === 0 ? text : text.slice(from));
}

/** Reads a length and UTF-8. Invalid UTF-8 is rejected. */
export function takeText(reader: Reader): string {
  const length = takeUint(reader);
  if (length > reader.left) throw new DocumentError("malformed", "text extends beyond the end");
  try {
    return readUtf8(reader, length);
  } catch (error) {
    throw error instanceof MalformedInput ? new DocumentError("malformed", "text is not UTF-8") : error;
  }
}

function isHigh(unit: number): boolean {
  return unit >= 0xd800 && unit < 0xdc00;
}

function isLow(unit: number): boolean {
  return unit >= 0xdc00 && unit < 0xe000;
}

/** Whether a split of `text` before unit `at` would divide a surrogate pair. */
export function halves(text: string, at: number): boolean {
  return at > 0 && isLow(text.charCodeAt(at)) && isHigh(text.charCodeAt(at - 1));
}

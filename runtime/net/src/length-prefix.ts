/** Messages with a length prefix: four bytes, big-endian. */

import { MalformedInput, type Writer } from "@quorate/kernel";

import type { FrameReader } from "./framed-connection.ts";

const PREFIX_BYTES = 4;

/** Decodes the body of a message, for a {@link FramedConnection}. */
export function lengthPrefixed(reader: FrameReader, frameBytes: number): Uint8Array | undefined {
  if (reader.left < PREFIX_BYTES) return undefined;
  const { bytes, offset: at } = reader;
  const high = (bytes[at]! << 24) | (bytes[at + 1]! << 16);
  const length = (high | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
  if (length > frameBytes) throw new MalformedInput(`a message of ${length} bytes is too long`);
  if (reader.left < PREFIX_BYTES + length) {
    reader.expected = PREFIX_BYTES + length;
    return undefined;
  }
  reader.offset += PREFIX_BYTES;
  return reader.take(length);
}

/** Begins a message in `writer`; returns its start for {@link endFrame}. */
export function beginFrame(writer: Writer): number {
  writer.reserve(PREFIX_BYTES);
  const start = writer.length;
  writer.length += PREFIX_BYTES;
  return start;
}

export function endFrame(writer: Writer, start: number): void {
  const length = writer.length - start - PREFIX_BYTES;
  const { bytes } = writer;
  bytes[start] = length >>> 24;
  bytes[start + 1] = length >>> 16;
  bytes[start + 2] = length >>> 8;
  bytes[start + 3] = length;
}

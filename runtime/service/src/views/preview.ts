/** The beginning of a value, for lists. */

import type { Preview } from "./things.ts";

/** Larger values are not read for a list. */
const READ_BYTES = 4096;
const TEXT_BYTES = 160;
const HEX_BYTES = 16;
/** Control characters other than white space, and the replacement of bytes that are not UTF-8. */
const NO_TEXT = /[^\P{Cc}\t\n\r]|\ufffd/u;

/** @param read - Returns the value, which has this many `bytes`. */
export function previewOf(bytes: number, read: () => Uint8Array): Preview {
  if (bytes > READ_BYTES) return { bytes };
  const value = read();
  // As a stream, so that a character at the cut is left out.
  const stream = bytes > TEXT_BYTES;
  const text = new TextDecoder().decode(value.subarray(0, TEXT_BYTES), { stream });
  if (!NO_TEXT.test(text)) return { bytes, text: stream ? `${text}…` : text };
  const hex = Array.from(value.subarray(0, HEX_BYTES), (byte) =>
    byte.toString(16).padStart(2, "0"),
  );
  return { bytes, hex: hex.join(" ") + (bytes > HEX_BYTES ? " …" : "") };
}

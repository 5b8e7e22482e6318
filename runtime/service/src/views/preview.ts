/** Creates a short preview of a value, for the lists on the status page. */

import type { Preview } from "./responses.ts";

/** Values larger than this get no preview, and are not even read. */
const READ_BYTES = 4096;
const TEXT_BYTES = 160;
const HEX_BYTES = 16;
/**
 * Matches what marks a value as binary: control characters other than white space, and the replacement character for
 * invalid UTF-8.
 */
const NO_TEXT = /[^\P{Cc}\t\n\r]|\ufffd/u;

/**
 * Returns the preview of a value that is `bytes` long.
 * @param read - Reads the value. It is not called for a large value.
 */
export function previewOf(bytes: number, read: () => Uint8Array): Preview {
  if (bytes > READ_BYTES) return { bytes };
  const value = read();
  // Decode in streaming mode, so that a character that is cut in half is left out.
  const stream = bytes > TEXT_BYTES;
  const text = new TextDecoder().decode(value.subarray(0, TEXT_BYTES), { stream });
  if (!NO_TEXT.test(text)) return { bytes, text: stream ? `${text}…` : text };
  const hex = Array.from(value.subarray(0, HEX_BYTES), (byte) => byte.toString(16).padStart(2, "0"));
  return { bytes, hex: hex.join(" ") + (bytes > HEX_BYTES ? " …" : "") };
}

/**
 * CRC-32 of short strings, such as paths and small node data. It gives the same values as `node:zlib`, whose cost for
 * each call, and for copying the string into a buffer, is several times that of the checksum itself at these sizes.
 */

import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";

/** Above this length, zlib's faster loop makes up for the cost of calling it. */
const SHORT_LENGTH = 256;
const POLYNOMIAL = 0xedb88320 | 0;
/** Four tables of 256 entries, with which one step handles four bytes ("slicing-by-4"). */
const TABLES = new Int32Array(4 * 256);
for (let at = 0; at < TABLES.length; at++) {
  let crc = at < 256 ? at : TABLES[at - 256]!;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (-(crc & 1) & POLYNOMIAL);
  TABLES[at] = crc;
}

/**
 * Returns the CRC-32 of a string's bytes.
 * @param encoding - `latin1` for a string with one character per byte.
 */
export function crcOf(text: string, encoding: "latin1" | "utf8"): number {
  const { length } = text;
  if (length > SHORT_LENGTH) return crc32(Buffer.from(text, encoding));
  let crc = -1;
  let seen = 0;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const a = text.charCodeAt(at);
    const b = text.charCodeAt(at + 1);
    const c = text.charCodeAt(at + 2);
    const d = text.charCodeAt(at + 3);
    seen |= a | b | c | d;
    crc ^= a | (b << 8) | (c << 16) | (d << 24);
    crc =
      TABLES[768 + (crc & 0xff)]! ^
      TABLES[512 + ((crc >>> 8) & 0xff)]! ^
      TABLES[256 + ((crc >>> 16) & 0xff)]! ^
      TABLES[crc >>> 24]!;
  }
  for (; at < length; at++) {
    const unit = text.charCodeAt(at);
    seen |= unit;
    crc = (crc >>> 8) ^ TABLES[(crc ^ unit) & 0xff]!;
  }
  // In UTF-8, only ASCII characters are single bytes.
  return encoding === "utf8" && seen >= 0x80 ? crc32(text) : ~crc >>> 0;
}

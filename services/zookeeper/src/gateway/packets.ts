/** Framing on the client port: packets with their length, or a four-letter word as the first bytes. */

import { MalformedInput } from "@quorate/kernel";
import type { FrameReader } from "@quorate/net";

import { JuteReader } from "../wire/reader.ts";

export type Packet =
  | { readonly type: "packet"; readonly bytes: Uint8Array }
  | {
      readonly type: "word";
      readonly word: string;
      /** The argument of `stmk`, the only word that has one; 0 for others. */
      readonly mask: number;
    };

const LENGTH_BYTES = 4;
const MASK_BYTES = 8;
/**
 * The character code of `a`. If a connection's first byte is at least this, it starts a four-letter word. It cannot be
 * a length prefix, which would then exceed a gigabyte.
 */
const FIRST_LETTER = 97;

/**
 * Reads the next packet, or returns undefined while it is incomplete. If `isFirst` is set, the bytes may also be a
 * four-letter word.
 */
export function readPacket(reader: FrameReader, isFirst: boolean, maxBytes: number): Packet | undefined {
  const { bytes, offset, left } = reader;
  if (left < LENGTH_BYTES) return undefined;
  if (isFirst && bytes[offset]! >= FIRST_LETTER) {
    const word = String.fromCharCode(...bytes.subarray(offset, offset + LENGTH_BYTES));
    const maskBytes = word === "stmk" ? MASK_BYTES : 0;
    if (left < LENGTH_BYTES + maskBytes) return undefined;
    const argument = reader.take(LENGTH_BYTES + maskBytes);
    const mask = maskBytes === 0 ? 0 : new JuteReader(argument, LENGTH_BYTES).long();
    return { type: "word", word, mask };
  }
  const length = (bytes[offset]! << 24) | (bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!;
  if (length < 0 || length > maxBytes) throw new MalformedInput(`a packet has the invalid length of ${length} bytes`);
  if (left < LENGTH_BYTES + length) {
    reader.expected = LENGTH_BYTES + length;
    return undefined;
  }
  reader.offset += LENGTH_BYTES;
  return { type: "packet", bytes: reader.take(length) };
}

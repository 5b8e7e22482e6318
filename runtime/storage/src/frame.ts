/**
 * The format of records on disk, in the log and in checkpoints. All integers are
 * little-endian; a frame is padded with zeros to a multiple of eight:
 *
 *     0  u32  CRC-32C of the header: bytes 4 to 28 and the placeholder
 *     4  u32  CRC-32C of the payload, padding included
 *     8  u32  length of the payload
 *    12  u64  sequence number (below 2^53)
 *    20  u32  group
 *    24  u16  kind
 *    26  u16  length of the placeholder
 *    28       placeholder
 *             payload
 *
 * Header and payload have separate checksums: if only the payload is damaged,
 * the header still identifies the record and locates the next frame.
 *
 * The salt of the checksums is random for each log. So a client cannot forge a frame with a crafted
 * payload, and frames of another log are not accepted. Zeros are never a valid frame, since no kind
 * is zero.
 */

import { crc32c } from "@quorate/kernel";

/** Number of bytes before the placeholder. */
export const FRAME_HEADER_BYTES = 28;
/** Every frame begins at a multiple of this offset, so a search for frames after damage can skip most bytes. */
export const FRAME_ALIGNMENT = 8;
/** Maximum length of a record's payload. A frame that claims a greater length is treated as damaged. */
export const MAX_RECORD_BYTES: number = 64 * 1024 * 1024;
/** Maximum length of a placeholder, the short stand-in that recovery returns if a record's payload is damaged. */
export const MAX_PLACEHOLDER_BYTES = 0xffff;
/** The group id under which the log stores its own records: the manifests, which list the files that must exist. */
export const CONTROL_GROUP = 0xffff_ffff;

/** The kind of frame that holds one of a group's records. */
export const RECORD = 1;
/**
 * The kind of frame that begins a batch. It states that all records before its sequence number were durable when it was
 * written.
 */
export const MARK = 2;
/**
 * The kind of frame that ends a segment file. It states that the next segment exists, and carries that segment's first
 * sequence number.
 */
export const SEAL = 3;
/** The kind of frame that ends a checkpoint. Its sequence number is the number of records. */
export const TRAILER = 4;
/**
 * The kind of frame that holds a second copy of earlier records' placeholders. A placeholder is the short stand-in that
 * recovery returns for a damaged record. The frame has the same sequence number as the next record.
 */
export const INVENTORY = 5;

/** Size on disk of a record with `length` bytes and a placeholder of `placeholder` bytes. */
export function frameBytes(length: number, placeholder: number = 0): number {
  return (FRAME_HEADER_BYTES + placeholder + length + FRAME_ALIGNMENT - 1) & -FRAME_ALIGNMENT;
}

const SMALL_BYTES = 32;
const EMPTY = new Uint8Array(0);

/**
 * Writes a frame at offset `at` of `bytes`; `view` is a view of the same bytes.
 *
 * @returns The offset after the frame.
 */
export function writeFrame(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  salt: number,
  kind: number,
  group: number,
  sequence: number,
  payload: Uint8Array = EMPTY,
  placeholder: Uint8Array = EMPTY,
): number {
  const payloadStart = at + FRAME_HEADER_BYTES + placeholder.length;
  const payloadEnd = payloadStart + payload.length;
  const end = at + frameBytes(payload.length, placeholder.length);
  copySmall(placeholder, bytes, at + FRAME_HEADER_BYTES);
  if (payload.length > 0) bytes.set(payload, payloadStart);
  for (let pad = payloadEnd; pad < end; pad++) bytes[pad] = 0;
  view.setUint32(at + 4, crc32c(bytes, payloadStart, end, salt), true);
  view.setUint32(at + 8, payload.length, true);
  writeUint53(view, at + 12, sequence);
  view.setUint32(at + 20, group, true);
  view.setUint32(at + 24, kind + placeholder.length * 0x1_0000, true);
  view.setUint32(at, crc32c(bytes, at + 4, payloadStart, salt), true);
  return end;
}

/** Copies bytes with a loop, which is several times faster than `set` for few bytes. */
export function copySmall(from: Uint8Array, into: Uint8Array, at: number): void {
  const { length } = from;
  if (length > SMALL_BYTES) into.set(from, at);
  else for (let i = 0; i < length; i++) into[at + i] = from[i]!;
}

/** Writes a non-negative integer below 2^53 as eight bytes. */
export function writeUint53(view: DataView, at: number, value: number): void {
  const high = Math.floor(value / 0x1_0000_0000);
  view.setUint32(at, value >>> 0, true);
  view.setUint32(at + 4, high, true);
}

/** Reads eight bytes as an integer, which is rounded above 2^53. */
export function readUint53(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 0x1_0000_0000 + view.getUint32(at, true);
}

/** A complete frame with valid checksums. */
export const INTACT = 0;
/** The frame is not fully loaded yet. The cursor's `size` says how many bytes are needed from the frame's start. */
export const PARTIAL = 1;
/** Not a frame: a wrong checksum, an impossible length, zeros, or the end of the file. */
export const BAD = 2;
/** The header is valid but the payload is not, so it is still known which record this was. */
export const DAMAGED_PAYLOAD = 3;

/** Decodes frames into its own fields, so that reading a log creates no object per record. */
export class FrameCursor {
  kind = 0;
  group = 0;
  sequence = 0;
  /**
   * Offset in the buffer of the frame's placeholder, the stand-in for a damaged payload. It ends where the payload
   * starts.
   */
  placeholderStart = 0;
  /** Start and end of the payload in the bytes. */
  payloadStart = 0;
  payloadEnd = 0;
  /** Size of the complete frame. */
  size = 0;

  /**
   * Decodes the frame at `at`. No length is used before its checksum is verified.
   *
   * @param remaining - Bytes from `at` to the end of the *file*, which limit every length.
   */
  read(bytes: Uint8Array, view: DataView, at: number, remaining: number, salt: number): number {
    if (remaining < FRAME_HEADER_BYTES) return BAD;
    this.size = FRAME_HEADER_BYTES;
    if (bytes.length - at < FRAME_HEADER_BYTES) return PARTIAL;
    const word = view.getUint32(at + 24, true);
    this.kind = word & 0xffff;
    if (this.kind < RECORD || this.kind > INVENTORY) return BAD;
    this.placeholderStart = at + FRAME_HEADER_BYTES;
    this.payloadStart = this.placeholderStart + (word >>> 16);
    this.size = this.payloadStart - at;
    if (this.size > remaining) return BAD;
    if (bytes.length < this.payloadStart) return PARTIAL;
    if (crc32c(bytes, at + 4, this.payloadStart, salt) !== view.getUint32(at, true)) return BAD;
    const length = view.getUint32(at + 8, true);
    const size = frameBytes(length, word >>> 16);
    if (length > MAX_RECORD_BYTES || size > remaining) return BAD;
    this.size = size;
    if (bytes.length - at < size) return PARTIAL;
    this.payloadEnd = this.payloadStart + length;
    this.sequence = readUint53(view, at + 12);
    this.group = view.getUint32(at + 20, true);
    const checksum = crc32c(bytes, this.payloadStart, at + size, salt);
    return checksum === view.getUint32(at + 4, true) ? INTACT : DAMAGED_PAYLOAD;
  }
}

/**
 * The file format of a backup: a title line, followed by frames.
 *
 * A frame consists of its body's length (four bytes, little-endian), its kind, its body, and a CRC-32. The checksum
 * covers the whole file up to that point, so a reader detects missing parts as well as changed ones. Backups are kept
 * for years, so the frame kinds and their meaning must never change.
 */

import { type FileHandle, open } from "node:fs/promises";
import { crc32 } from "node:zlib";

import { ServerError } from "@quorate/service/settings";

export const FRAME = { cluster: 1, group: 2, piece: 3, end: 4, failure: 5 } as const;

export interface Frame {
  readonly kind: number;
  readonly body: Uint8Array;
}

const TITLE: Uint8Array = Buffer.from("quorate backup 1\n");
const HEAD_BYTES = 5;
const CHECKSUM_BYTES = 4;
/** Largest frame body that a reader accepts. This leaves ample room, since a snapshot piece is at most a megabyte. */
const BODY_BYTES = 16 << 20;

/** Encodes the frames of one backup, in order. */
export class FrameWriter {
  private checksum = crc32(TITLE);
  private isBegun = false;

  /** Encodes the next frame. The first call also puts the file's title line in front of it. */
  write(kind: number, body: Uint8Array): Uint8Array {
    const frame = Buffer.alloc(HEAD_BYTES + body.length + CHECKSUM_BYTES);
    frame.writeUInt32LE(body.length);
    frame[4] = kind;
    frame.set(body, HEAD_BYTES);
    const end = HEAD_BYTES + body.length;
    this.checksum = crc32(frame.subarray(0, end), this.checksum);
    frame.writeUInt32LE(this.checksum, end);
    if (this.isBegun) return frame;
    this.isBegun = true;
    return Buffer.concat([TITLE, frame]);
  }
}

/** Whether a file begins like a backup. */
export async function hasTitle(file: string): Promise<boolean> {
  const handle = await open(file);
  try {
    return (await take(handle, TITLE.length)).equals(TITLE);
  } finally {
    await handle.close();
  }
}

/**
 * Reads the frames of a backup file.
 * @throws ServerError if the file is damaged or is not a backup.
 */
export async function* readFrames(file: string): AsyncGenerator<Frame, void> {
  const handle = await open(file);
  try {
    const title = await take(handle, TITLE.length);
    if (!title.equals(TITLE))
      throw damaged(file, "is not a backup of this release or an earlier one");
    let checksum = crc32(title);
    for (;;) {
      const head = await take(handle, HEAD_BYTES);
      if (head.length === 0) return;
      const length = head.length < HEAD_BYTES ? 0 : head.readUInt32LE();
      if (length > BODY_BYTES) throw damaged(file, "is damaged");
      const rest = await take(handle, length + CHECKSUM_BYTES);
      if (rest.length < length + CHECKSUM_BYTES) throw damaged(file, "is incomplete");
      checksum = crc32(rest.subarray(0, length), crc32(head, checksum));
      if (rest.readUInt32LE(length) !== checksum) throw damaged(file, "is damaged");
      yield { kind: head[4]!, body: rest.subarray(0, length) };
    }
  } finally {
    await handle.close();
  }
}

/** Reads the next `length` bytes of the file, or fewer if the file ends first. */
async function take(handle: FileHandle, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await handle.read(bytes, filled, length - filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}

export function damaged(file: string, what: string): ServerError {
  return new ServerError({ code: "settings", reason: `${file} ${what}; nothing was restored` });
}

/**
 * The format of a backup: a line of text, then frames. Each frame is the length of its body (four bytes, lowest
 * first), its kind, the body, and the CRC-32 of the whole file up to there, so that a missing or changed part is
 * found. Backups are kept for years: kinds and their meaning never change.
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
/** A piece is at most a megabyte. */
const BODY_BYTES = 16 << 20;

/** Encodes the frames of one backup, in order. */
export class FrameWriter {
  private checksum = crc32(TITLE);
  private isBegun = false;

  /** The bytes of the next frame; the first ones begin with the title. */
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

/** Reads the frames of a file. @throws ServerError if it is no backup, or damaged. */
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

/** The next bytes; fewer at the end of the file. */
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

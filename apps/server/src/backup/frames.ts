/**
 * The file format of a backup: a title line, followed by frames.
 *
 * A frame consists of its body's length (four bytes, little-endian), its kind, its body, and a CRC-32. The checksum
 * covers the whole file up to that point, so a reader detects missing parts as well as changed ones. Backups are kept
 * for years, so the frame kinds and their meaning must never change.
 */

import { createReadStream } from "node:fs";
import { crc32 } from "node:zlib";

import { ServerError } from "@quorate/service/settings";

export const FRAME = { cluster: 1, group: 2, piece: 3, end: 4, failure: 5 } as const;

export interface Frame {
  readonly kind: number;
  readonly body: Uint8Array;
}

/** A backup that can be read only once, such as one that arrives through a pipe. */
export interface BackupStream {
  /** What error messages call the backup. */
  readonly name: string;
  readonly bytes: AsyncIterable<Uint8Array>;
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

/** Returns the stream of a backup file. */
export function streamOf(file: string): BackupStream {
  return { name: file, bytes: createReadStream(file, { highWaterMark: 1 << 20 }) };
}

/** Whether a file begins like a backup. */
export async function hasTitle(file: string): Promise<boolean> {
  const reader = new ByteReader(streamOf(file).bytes);
  try {
    return (await reader.take(TITLE.length)).equals(TITLE);
  } finally {
    await reader.close();
  }
}

/**
 * Reads the frames of a backup. It keeps only one frame in memory at a time.
 * @throws ServerError if the stream is damaged or is not a backup.
 */
export async function* readFrames({ name, bytes }: BackupStream): AsyncGenerator<Frame, void> {
  const reader = new ByteReader(bytes);
  try {
    const title = await reader.take(TITLE.length);
    if (title.length === 0) throw damaged(name, "is empty");
    if (!title.equals(TITLE)) throw damaged(name, "is not a backup of this release or an earlier one");
    let checksum = crc32(title);
    for (;;) {
      const head = await reader.take(HEAD_BYTES);
      if (head.length === 0) return;
      const length = head.length < HEAD_BYTES ? 0 : head.readUInt32LE();
      if (length > BODY_BYTES) throw damaged(name, "is damaged");
      const rest = await reader.take(length + CHECKSUM_BYTES);
      if (rest.length < length + CHECKSUM_BYTES) throw damaged(name, "is incomplete");
      checksum = crc32(rest.subarray(0, length), crc32(head, checksum));
      if (rest.readUInt32LE(length) !== checksum) throw damaged(name, "is damaged");
      yield { kind: head[4]!, body: rest.subarray(0, length) };
    }
  } finally {
    await reader.close();
  }
}

/** Reads exact numbers of bytes from a stream that delivers chunks of any size. */
class ByteReader {
  private readonly chunks: AsyncIterator<Uint8Array>;
  /** The part of the latest chunk that has not been taken yet. */
  private unread: Uint8Array = new Uint8Array(0);

  constructor(bytes: AsyncIterable<Uint8Array>) {
    this.chunks = bytes[Symbol.asyncIterator]();
  }

  /** Returns the next `length` bytes, or fewer if the stream ends first. */
  async take(length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(length);
    let filled = 0;
    while (filled < length) {
      if (this.unread.length === 0) {
        const next = await this.chunks.next();
        if (next.done === true) break;
        this.unread = next.value;
      }
      const part = this.unread.subarray(0, length - filled);
      bytes.set(part, filled);
      filled += part.length;
      this.unread = this.unread.subarray(part.length);
    }
    return bytes.subarray(0, filled);
  }

  async close(): Promise<void> {
    await this.chunks.return?.();
  }
}

export function damaged(file: string, what: string): ServerError {
  return new ServerError({ code: "settings", reason: `${file} ${what}; nothing was restored` });
}

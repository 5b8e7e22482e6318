/**
 * The file format of a backup: a title line, followed by frames. The server's backups and those of `open` both use it,
 * with different titles.
 *
 * A frame consists of its body's length (four bytes, little-endian), its kind, its body, and a CRC. The checksum covers
 * the whole file up to that point, so a reader detects missing parts as well as changed ones.
 */

export interface Frame {
  readonly kind: number;
  readonly body: Uint8Array;
  /** The checksum of the file up to the end of this frame. */
  readonly checksum: number;
}

export interface BackupFormat {
  readonly title: Uint8Array;
  /** Continues a 32-bit checksum. It is passed in because Node's fast one does not exist in a browser. */
  readonly checksum: (bytes: Uint8Array, before: number) => number;
}

const HEAD_BYTES = 5;
const CHECKSUM_BYTES = 4;
/** Largest frame body that a reader accepts. This leaves ample room, since a snapshot piece is at most a megabyte. */
const BODY_BYTES = 16 << 20;

/** Encodes the frames of one backup, in order. */
export class FrameWriter {
  private readonly format: BackupFormat;
  private checksum = 0;
  private isBegun = false;

  constructor(format: BackupFormat) {
    this.format = format;
  }

  /** Encodes the next frame. The first call also puts the file's title line in front of it. */
  write(kind: number, body: Uint8Array): Uint8Array {
    const { title, checksum } = this.format;
    const start = this.isBegun ? 0 : title.length;
    const end = start + HEAD_BYTES + body.length;
    const frame = new Uint8Array(end + CHECKSUM_BYTES);
    const view = new DataView(frame.buffer);
    if (!this.isBegun) frame.set(title);
    this.isBegun = true;
    view.setUint32(start, body.length, true);
    frame[start + 4] = kind;
    frame.set(body, start + HEAD_BYTES);
    this.checksum = checksum(frame.subarray(0, end), this.checksum);
    view.setUint32(end, this.checksum, true);
    return frame;
  }
}

/**
 * Reads the frames of a backup. It keeps only one frame in memory at a time.
 * @param damaged - Creates the error for a stream that is damaged or is not a backup, from words such as "is empty".
 */
export async function* readFrames(
  format: BackupFormat,
  bytes: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  damaged: (what: string) => Error,
): AsyncGenerator<Frame, void> {
  const reader = new ByteReader(bytes);
  try {
    const title = await reader.take(format.title.length);
    if (title.length === 0) throw damaged("is empty");
    if (title.join() !== format.title.join()) throw damaged("is not a backup of this release or an earlier one");
    let checksum = format.checksum(title, 0);
    for (;;) {
      const head = await reader.take(HEAD_BYTES);
      if (head.length === 0) return;
      const length = head.length < HEAD_BYTES ? 0 : new DataView(head.buffer).getUint32(0, true);
      if (length > BODY_BYTES) throw damaged("is damaged");
      const rest = await reader.take(length + CHECKSUM_BYTES);
      if (rest.length < length + CHECKSUM_BYTES) throw damaged("is incomplete");
      checksum = format.checksum(rest.subarray(0, length), format.checksum(head, checksum));
      if (new DataView(rest.buffer).getUint32(length, true) !== checksum) throw damaged("is damaged");
      yield { kind: head[4]!, body: rest.subarray(0, length), checksum };
    }
  } finally {
    await reader.close();
  }
}

/** Reads exact numbers of bytes from a stream that delivers chunks of any size. */
class ByteReader {
  private readonly chunks: Iterator<Uint8Array> | AsyncIterator<Uint8Array>;
  /** The part of the latest chunk that has not been taken yet. */
  private unread: Uint8Array = new Uint8Array(0);

  constructor(bytes: Iterable<Uint8Array> | AsyncIterable<Uint8Array>) {
    this.chunks = Symbol.asyncIterator in bytes ? bytes[Symbol.asyncIterator]() : bytes[Symbol.iterator]();
  }

  /** Returns the next `length` bytes at the start of a buffer of their own, or fewer if the stream ends first. */
  async take(length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    let filled = 0;
    while (filled < length) {
      if (this.unread.length === 0) {
        const next = await this.chunks.next();
        if (next.done === true) break;
        if (!ArrayBuffer.isView(next.value)) throw new TypeError("a backup must be a stream of Uint8Array");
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

/**
 * A spool buffers a snapshot between an application's machine and the replica. It is needed because the machine reads
 * and writes asynchronous streams at its own pace, whereas the replica handles pieces of the snapshot within its
 * synchronous steps.
 */

import { demand, invariant } from "@quorate/kernel";

/** Size of the pieces that the replica stores and sends. */
export const PIECE_BYTES: number = 256 << 10;

/** Bytes that are appended, and can be read any number of times. */
export interface Spool {
  /** Appends bytes, which the caller does not change afterwards. */
  write(piece: Uint8Array): void;
  /** Returns a function that yields the bytes written so far, in pieces of at most 1 MiB, and then undefined. */
  reader(): () => Uint8Array | undefined;
  /** Frees the bytes. It may be called twice. */
  close(): void;
}

/** A spool for members without a data directory, such as those in a browser. */
export function memorySpool(): Spool {
  let pieces: Uint8Array[] | undefined = [];
  return {
    write: (piece) => void stillOpen(pieces).push(piece),
    reader() {
      const { length } = stillOpen(pieces);
      let next = 0;
      return () => (next < length ? stillOpen(pieces)[next++] : undefined);
    },
    close: () => void (pieces = undefined),
  };
}

/** A spool that knows its size in bytes. */
export interface SizedSpool extends Spool {
  readonly length: number;
}

/** The spools of one member. It remembers them, because a replica does not close its snapshots when it stops. */
export class Spools {
  private readonly create: () => Spool;
  private readonly all = new Set<Spool>();

  constructor(create: () => Spool) {
    this.create = create;
  }

  open(): SizedSpool {
    const spool = this.create();
    let length = 0;
    this.all.add(spool);
    return {
      get length() {
        return length;
      },
      write(piece) {
        spool.write(piece);
        length += piece.length;
      },
      reader: () => spool.reader(),
      close: () => {
        if (this.all.delete(spool)) spool.close();
      },
    };
  }

  /**
   * Frees all spools. Call it only after the replica has stopped, because the replica may be reading one until then.
   */
  release(): void {
    for (const spool of this.all) spool.close();
  }
}

/**
 * Asserts that a spool is still open. A closed spool must not look as if it had reached its end, or an incomplete
 * snapshot would be stored as a complete one.
 */
export function stillOpen<T>(contents: T | undefined): T {
  invariant(contents !== undefined, "a spool is not used after it was closed");
  return contents;
}

/**
 * Packs chunks of any size into pieces of `PIECE_BYTES`. Each chunk is prefixed with its length, so that {@link
 * ChunkReader} finds the same boundaries.
 */
export class ChunkWriter {
  private readonly spool: Pick<Spool, "write">;
  private readonly prefix = new Uint8Array(4);
  private readonly prefixView = new DataView(this.prefix.buffer);
  private piece = new Uint8Array(PIECE_BYTES);
  private used = 0;

  constructor(spool: Pick<Spool, "write">) {
    this.spool = spool;
  }

  write(chunk: Uint8Array): void {
    this.prefixView.setUint32(0, chunk.length);
    this.append(this.prefix);
    this.append(chunk);
  }

  end(): void {
    if (this.used > 0) this.spool.write(this.piece.subarray(0, this.used));
  }

  private append(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;) {
      const part = bytes.subarray(done, done + PIECE_BYTES - this.used);
      this.piece.set(part, this.used);
      this.used += part.length;
      done += part.length;
      if (this.used < PIECE_BYTES) continue;
      this.spool.write(this.piece);
      this.piece = new Uint8Array(PIECE_BYTES);
      this.used = 0;
    }
  }
}

export class ChunkReader {
  private readonly read: () => Uint8Array | undefined;
  /** The part of the current piece that has not been read. */
  private rest: Uint8Array | undefined;

  constructor(spool: Spool) {
    this.read = spool.reader();
    this.rest = this.read();
  }

  /** The next chunk, in a buffer of its own; undefined after the last one. */
  next(): Uint8Array | undefined {
    if (this.rest === undefined) return undefined;
    return this.take(new DataView(this.take(4).buffer).getUint32(0));
  }

  private take(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let done = 0; done < length;) {
      const { rest } = this;
      demand(rest !== undefined, "the snapshot ends within a chunk");
      const part = rest.subarray(0, length - done);
      bytes.set(part, done);
      done += part.length;
      this.rest = part.length < rest.length ? rest.subarray(part.length) : this.read();
    }
    return bytes;
  }
}

/**
 * The snapshots of an application's machine, as the replica reads and writes them. A snapshot's first piece is a {@link
 * Header}. The other pieces are the machine's bytes, which are buffered in a spool.
 */

import type { SnapshotSink, SnapshotSource } from "@quorate/consensus";
import { decode, demand, encode, invariant, struct, uint } from "@quorate/kernel";

import type { Spool } from "./spool.ts";

export interface Header {
  /** Number of commands in the log up to the snapshot. */
  readonly committed: number;
  /**
   * Position of the last command that the snapshot's data includes. It can exceed `committed` after a restart, when the
   * application's own disk is ahead of the log that is being replayed. A member that restores the snapshot then skips
   * the commands from `committed` up to this position.
   */
  readonly position: number;
}

const headerCodec = struct<Header>({ committed: uint, position: uint });

/**
 * A snapshot that the replica wants to store or send. It is ready once the application's stream has been copied into a
 * temporary buffer, the spool.
 */
export class OutgoingSnapshot implements SnapshotSource {
  isReady = false;
  /** Whether the replica no longer needs the snapshot, so that copying the stream can stop. */
  isClosed = false;
  private header: Header | undefined;
  private spool: Spool | undefined;

  complete(header: Header, spool: Spool): void {
    this.header = header;
    this.spool = spool;
    this.isReady = true;
  }

  next(): Uint8Array | undefined {
    invariant(this.isReady, "replica-S27: a snapshot is read only when it is ready");
    const { header } = this;
    this.header = undefined;
    return header === undefined ? this.spool?.read() : encode(headerCodec, header);
  }

  close(): void {
    this.isClosed = true;
    this.spool?.close();
  }
}

/** A snapshot that is being received, either from another member or from this member's own log at startup. */
export class IncomingSnapshot implements SnapshotSink {
  header: Header | undefined;
  /** Buffers the snapshot's bytes. It is undefined if the machine does not need the snapshot. */
  spool: Spool | undefined;
  private readonly spoolFor: (header: Header) => Spool | undefined;

  constructor(spoolFor: (header: Header) => Spool | undefined) {
    this.spoolFor = spoolFor;
  }

  write(piece: Uint8Array): void {
    if (this.header !== undefined) return this.spool?.write(piece);
    this.header = decode(headerCodec, piece);
    this.spool = this.spoolFor(this.header);
  }

  finish(): void {
    demand(this.header !== undefined, "the snapshot does not begin with its position");
  }

  discard(): void {
    this.spool?.close();
  }
}

/**
 * The snapshots of an application's machine, as the replica reads and writes them. A snapshot's first piece is a {@link
 * Header}. The other pieces are the machine's bytes, which are buffered in a spool.
 */

import type { SnapshotSink, SnapshotSource, VersionedCommand } from "@quorate/consensus";
import { bytes, type Codec, decode, demand, encode, invariant, struct, uint } from "@quorate/kernel";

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
  /** The version of `apply` for the last of the `committed` commands. */
  readonly version: number;
  /**
   * How many commands precede the machine's chunks. They follow `position`, count towards `committed`, and are applied
   * after the machine has restored its chunks. Only the initial state of a recovered cluster has any: the rest of the
   * survivor's log.
   */
  readonly commands: number;
}

export const headerCodec: Codec<Header> = struct<Header>({
  committed: uint,
  position: uint,
  version: uint,
  commands: uint,
});

/**
 * A command in a snapshot has its own version, because the version may have risen among a survivor's unconfirmed
 * commands.
 */
export const commandCodec: Codec<VersionedCommand> = struct<VersionedCommand>({ version: uint, bytes });

/**
 * A snapshot that the replica wants to store or send. It is ready once the application's stream has been copied into a
 * temporary buffer, the spool.
 */
export class OutgoingSnapshot implements SnapshotSource {
  /** Whether the replica no longer needs the snapshot, so that copying the stream can stop. */
  isClosed = false;
  /** Undefined until the snapshot is ready. */
  header: Header | undefined;
  private onReady!: () => void;
  readonly ready: Promise<void> = new Promise((resolve) => (this.onReady = resolve));
  private isHeaderRead = false;
  private spool: Spool | undefined;
  private read: (() => Uint8Array | undefined) | undefined;

  get isReady(): boolean {
    return this.header !== undefined;
  }

  complete(header: Header, spool: Spool): void {
    this.header = header;
    this.spool = spool;
    this.read = spool.reader();
    this.onReady();
  }

  next(): Uint8Array | undefined {
    invariant(this.header !== undefined, "replica-S27: a snapshot is read only when it is ready");
    if (this.isHeaderRead) return this.nextOfMachine();
    this.isHeaderRead = true;
    return encode(headerCodec, this.header);
  }

  /** Like {@link next}, but leaves out the header. */
  nextOfMachine(): Uint8Array | undefined {
    return this.read!();
  }

  close(): void {
    this.isClosed = true;
    this.spool?.close();
  }
}

/** A snapshot that is being received, either from another member or from this member's own log at startup. */
export class IncomingSnapshot implements SnapshotSink {
  /** Whether the snapshot is this member's own checkpoint. */
  readonly isOwn: boolean;
  header: Header | undefined;
  /** Buffers the snapshot's bytes. It is undefined if the machine does not need the snapshot. */
  spool: Spool | undefined;
  /** Bytes that have arrived after the header. */
  length = 0;
  private readonly spoolFor: (header: Header) => Spool | undefined;

  constructor(isOwn: boolean, spoolFor: (header: Header) => Spool | undefined) {
    this.isOwn = isOwn;
    this.spoolFor = spoolFor;
  }

  write(piece: Uint8Array): void {
    if (this.header === undefined) {
      this.header = decode(headerCodec, piece);
      this.spool = this.spoolFor(this.header);
      return;
    }
    this.length += piece.length;
    this.spool?.write(piece);
  }

  finish(): void {
    demand(this.header !== undefined, "the snapshot does not begin with its position");
  }

  discard(): void {
    this.spool?.close();
  }
}

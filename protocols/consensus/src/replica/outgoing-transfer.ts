/**
 * The sender's state for one snapshot transfer.
 *
 * Sending the large values may take minutes, and no replica could keep its log for that long. So the values are read
 * from the running state first. The snapshot of the rest is opened only once the transfer has reached the newest value
 * (replica-S21).
 */

import { encode, type NodeId, uint } from "@quorate/kernel";

import type { Index, SnapshotMeta, Term } from "../log/entry.ts";
import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import type { ValueRef } from "../values/value-disk.ts";
import { ValueReader } from "../values/value-pieces.ts";
import type { Execution } from "./execution.ts";
import type { Piece } from "./messages.ts";
import type { SnapshotSource } from "./state-machine.ts";
import { transferChecksum } from "./transfer-checksum.ts";

/** Maximum number of bytes sent beyond those that the receiver has stored. */
const MAX_BYTES = 16 << 20;

/** A snapshot that the sender has opened for reading, with its metadata. */
export interface OpenedSnapshot {
  readonly meta: SnapshotMeta;
  /** This node's term when it opened the snapshot. All of the snapshot's entries were committed by that term. */
  readonly term: Term;
  readonly source: SnapshotSource;
}

/**
 * The first phase of a snapshot transfer, in which large values are read from the live state before the snapshot is
 * opened. `index` is the last applied entry. `reader` is undefined if the state machine keeps no large values.
 */
export interface LiveValues {
  readonly index: Index;
  readonly reader: ValueReader | undefined;
}

/** The parts of a replica that a snapshot describes. */
export interface SnapshotOrigin<L extends LogVocabulary, R> {
  readonly log: OrderedLog<L>;
  readonly execution: Execution<R>;
}

/**
 * Decides how a snapshot transfer begins. Normally it first sends the large values of the live state, and opens the
 * snapshot later. If there are no large values, it opens the snapshot at once where possible.
 */
export function beginningOf<L extends LogVocabulary, R>(original: SnapshotOrigin<L, R>): OpenedSnapshot | LiveValues {
  const { applied: index, machine } = original.execution;
  const { values } = machine;
  if ((values?.lastRef ?? 0) === 0 && canOpen(original)) return openSnapshot(original, 0);
  // Try once more to fetch the values that this node's disk has lost. The snapshot's receiver may have the last good
  // copy, and will delete that copy when it installs the snapshot.
  values?.lost.retry();
  return { index, reader: values && new ValueReader(values, values.live) };
}

/**
 * Whether a snapshot can be opened now. It cannot while an entry is half applied (replica-S19). If the log has switched
 * to another engine, all entries up to that switch must have been applied, too (virtual-log-G7).
 */
export function canOpen<L extends LogVocabulary, R>({ log, execution }: SnapshotOrigin<L, R>): boolean {
  return !execution.isUnfinished && execution.applied >= (log.start ?? 0);
}

/**
 * Opens a snapshot of the applied state. It leaves out the large values with references up to `omitted`, which were
 * already sent.
 */
export function openSnapshot<L extends LogVocabulary, R>(
  { log, execution }: SnapshotOrigin<L, R>,
  omitted: ValueRef,
): OpenedSnapshot {
  return { meta: log.snapshotMeta(execution.applied), term: log.term, source: execution.snapshot(omitted) };
}

export class OutgoingTransfer {
  readonly incarnation: number;
  readonly stream: number;
  /** The leader that asked for this transfer, if this node sends on its behalf. */
  requestedBy: NodeId | undefined;
  /**
   * How often the retry timer has fired since the receiver last sent a request. A request does not count if it
   * acknowledges fewer pieces than the sender has already dropped.
   */
  quietTicks = 0;
  /** The last log index that the snapshot covers. Until the snapshot is opened, this is only a lower bound. */
  index: Index = 0;
  /** Reads the large values from the running state. Undefined once the snapshot is open. */
  reader: ValueReader | undefined;
  /** Whether `reader` has reached the last value. */
  isCaughtUp = false;
  /** The reason why no further piece can be read, or "" if reading works. */
  failure = "";
  private snapshot: OpenedSnapshot | undefined;
  /**
   * The snapshot pieces that this node has read, but that the receiver has not stored yet. The last piece is kept until
   * the transfer ends.
   */
  private readonly pieces: Piece[] = [];
  /** Bytes of the snapshot read so far. `requested` is the offset up to which the receiver has asked for pieces. */
  private length = 0;
  private requested = 1;
  private checksum = 0;
  private isRead = false;

  constructor(incarnation: number, stream: number, requestedBy: NodeId | undefined, from: OpenedSnapshot | LiveValues) {
    this.incarnation = incarnation;
    this.stream = stream;
    this.requestedBy = requestedBy;
    if ("meta" in from) this.open(from);
    else {
      this.index = from.index;
      this.reader = from.reader;
      this.read();
    }
  }

  get isOpen(): boolean {
    return this.snapshot !== undefined;
  }

  /** The first piece that the receiver has not stored. */
  get first(): Piece | undefined {
    return this.pieces[0];
  }

  /**
   * Switches the transfer from the live state's large values to `snapshot`, which holds the rest of the state. Returns
   * the new pieces that the receiver has already requested.
   */
  open(snapshot: OpenedSnapshot): readonly Piece[] {
    const before = this.pieces.length;
    this.snapshot = snapshot;
    this.index = snapshot.meta.index;
    this.reader = undefined;
    this.isCaughtUp = false;
    this.read();
    return this.pieces.slice(before);
  }

  /**
   * Returns the snapshot pieces whose offsets are at least `from` and below `to`. Also frees the pieces before offset
   * `stored`, which the receiver has on disk.
   */
  range(stored: number, from: number, to: number): readonly Piece[] {
    while (this.pieces.length > 1 && this.pieces[0]!.offset < stored) this.pieces.shift();
    const end = Math.min(to, stored + MAX_BYTES);
    this.requested = Math.max(this.requested, end);
    this.read();
    return this.pieces.filter(({ offset }) => offset >= from && offset < end);
  }

  close(): void {
    this.snapshot?.source.close();
  }

  /** Reads pieces until the requested offset is reached or no more are available yet. */
  private read(): void {
    while (!this.isRead && !this.isCaughtUp && this.length < this.requested) {
      // Stop if the state machine is still preparing the snapshot. The receiver will treat the missing pieces as lost,
      // and request them again (replica-S27).
      if (this.snapshot?.source.isReady === false || !this.readPiece()) return;
    }
  }

  /** Reads the next piece of the snapshot. Returns false if it must wait until a damaged value is repaired. */
  private readPiece(): boolean {
    const { length: offset, snapshot } = this;
    const data = (snapshot?.source ?? this.reader)?.next();
    if (data?.length === 0) return false;
    if (data !== undefined) {
      this.pieces.push({ offset, data, end: undefined });
      this.length += data.length;
      this.checksum = transferChecksum(data, this.checksum);
    } else if (snapshot === undefined) this.isCaughtUp = true;
    else {
      const end = { meta: snapshot.meta, checksum: this.checksum };
      this.pieces.push({ offset, data: encode(uint, snapshot.term), end });
      this.isRead = true;
    }
    return true;
  }
}

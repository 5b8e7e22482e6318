/**
 * The receiving side of a snapshot transfer (Raft's `InstallSnapshot`; replica-S6, replica-S9). The receiver requests
 * pieces within a window of bytes, stores them in order, and requests missing ones again. Pieces are on disk before
 * more are requested, so a restarted receiver continues where it stopped. Large values go to their own file instead of
 * the write-ahead log (replica-S21).
 *
 * A timeout cannot tell lost pieces from pieces that are queued on a slow link, and resending would slow that link
 * further. So the receiver regularly requests a *loss probe*, an empty piece that queues behind the real ones. Only
 * pieces that are still missing when the probe arrives count as lost.
 */

import { demand, MalformedInput, type NodeId, Reader, uint } from "@quorate/kernel";

import { type Index, ORDINALS, type SnapshotMeta, type Term } from "../log/entry.ts";
import type { Values } from "../values/values.ts";
import {
  isProbe,
  type PartContext,
  type Piece,
  type PieceMessage,
  type SnapshotEnd,
  type TransferId,
} from "./messages.ts";

/** After this many ticks of the retry timer without a piece, another sender may replace the current one. */
const STALLED_TICKS = 4;
/** After this many ticks of the retry timer without a piece, the transfer is dropped. */
const MAX_QUIET_TICKS = 20;
/**
 * Interval between requests for a loss probe, the empty piece that reveals losses. The requests also show the sender
 * that the transfer is alive.
 */
const PROBE_MS = 100;
/** The receiver reports its progress each time this many more bytes have arrived. */
const NOTE_BYTES = 128 << 20;

/** Builds a state from the pieces of a snapshot. */
export interface StateBuilder {
  /** The number of bytes written so far, and their `transferChecksum`. */
  readonly length: number;
  readonly checksum: number;
  readonly values?: Values | undefined;
  /**
   * Adds a piece to the state, and returns the bytes to persist for it.
   * @throws MalformedInput for bytes that no snapshot contains.
   */
  write(piece: Uint8Array): Uint8Array;
  /** @throws MalformedInput if pieces are missing. */
  finish(): void;
  /** Releases a state that will never be installed. */
  discard(): void;
}

interface Incoming<State> {
  readonly id: TransferId;
  readonly state: State;
  /** Pieces that arrived before an earlier one, by offset. */
  readonly early: Map<number, Piece>;
  /** Pieces before this offset were requested. */
  requested: number;
  /**
   * The oldest probe for lost pieces that the sender has not answered yet. `sentAt` is when the receiver
   * asked for it. All pieces before the offset `requested` had been requested by then, and so should arrive before the
   * probe.
   */
  probe: { readonly sentAt: number; readonly requested: number } | undefined;
  /** Ticks of the retry timer since anything last arrived from the snapshot's sender. */
  quietTicks: number;
}

export interface ReceivedSnapshot<State> {
  readonly meta: SnapshotMeta;
  /** The sender's term, unless the sender runs an earlier build, which does not send it. */
  readonly senderTerm: Term | undefined;
  readonly state: State;
}

export class SnapshotReceiver<State extends StateBuilder> {
  private readonly windowBytes: number;
  private incoming: Incoming<State> | undefined;

  /** @param windowBytes - Maximum distance between stored and requested bytes. */
  constructor(windowBytes: number) {
    this.windowBytes = windowBytes;
  }

  /** Whether a transfer is in progress, so that part of a snapshot is on disk. */
  get isReceiving(): boolean {
    return this.incoming !== undefined;
  }

  /** Bytes of the snapshot that have arrived; 0 if there is none. */
  get receivedBytes(): number {
    return this.incoming?.state.length ?? 0;
  }

  /** Begins a transfer, or continues one after a restart with the recovered `state`. */
  begin(ctx: PartContext, id: TransferId, state: State): void {
    this.incoming?.state.discard();
    this.incoming = { id, state, early: new Map(), requested: state.length, probe: undefined, quietTicks: 0 };
    ctx.setTimer("pieces", PROBE_MS);
    if (state.length > 0) this.requestNext(ctx, this.incoming);
  }

  /**
   * Handles one piece of a snapshot.
   * @param committed - This replica's commit index.
   * @param states - Creates the empty state that a new snapshot is written to.
   * @returns The snapshot, once it is complete.
   */
  onPiece(
    ctx: PartContext,
    from: NodeId,
    piece: PieceMessage,
    committed: Index,
    states: { receive(): State },
  ): ReceivedSnapshot<State> | undefined {
    const { incarnation, stream, index, offset } = piece;
    const id = { node: from, incarnation, stream };
    const isCurrent = this.incoming !== undefined && isSame(this.incoming.id, id);
    if (index <= committed || (offset > 0 && !isCurrent)) {
      // Tell the sender to end the transfer. Either this node's log has already caught up with the snapshot, or this
      // node has missed the snapshot's first piece.
      if (isCurrent) this.drop(ctx);
      ctx.send(from, { type: "transferEnded", incarnation, stream, index: committed });
      return undefined;
    }
    if (!isCurrent) {
      if (!this.isReplaceableBy(id)) {
        const nothing = { stored: 0, from: 0, to: 0, sentAt: 0 };
        ctx.send(from, { type: "pieceRequest", incarnation, stream, ...nothing });
        return undefined;
      }
      this.begin(ctx, id, states.receive());
    }
    return this.add(ctx, this.incoming!, piece);
  }

  private isReplaceableBy({ node, incarnation, stream }: TransferId): boolean {
    if (this.incoming === undefined || this.incoming.quietTicks >= STALLED_TICKS) return true;
    // A sender that begins a new transfer has dropped its earlier ones.
    const { id } = this.incoming;
    return node === id.node && (incarnation > id.incarnation || (incarnation === id.incarnation && stream > id.stream));
  }

  private add(ctx: PartContext, incoming: Incoming<State>, piece: PieceMessage): ReceivedSnapshot<State> | undefined {
    const { state, early } = incoming;
    const { offset } = piece;
    incoming.quietTicks = 0;
    const isInWindow = offset >= state.length && offset < state.length + this.windowBytes;
    if (isProbe(piece)) this.onProbe(ctx, incoming, piece.requestSentAt);
    else if (isInWindow && !early.has(offset)) early.set(offset, piece);
    else return undefined;
    try {
      const end = this.store(ctx, incoming);
      if (end === undefined) {
        this.requestNext(ctx, incoming);
        return undefined;
      }
      if (end.checksum !== state.checksum) throw new MalformedInput("its checksum is wrong");
      // Do not finish until the snapshot's large values are on disk. This check is repeated when the sender's next
      // periodic loss probe arrives.
      if (state.values?.sync() === false) return undefined;
      const senderTerm = senderTermOf(early.get(state.length)!);
      state.finish();
      this.end(ctx);
      return { meta: end.meta, senderTerm, state };
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      this.drop(ctx);
      ctx.note({ type: "snapshotRejected", from: incoming.id.node, reason: error.message });
      return undefined;
    }
  }

  /**
   * Handles a loss probe, the empty piece that the sender queues behind the real ones. Pieces that were requested
   * before the probe and are still missing must be lost, so they are requested again.
   */
  private onProbe(ctx: PartContext, incoming: Incoming<State>, requestSentAt: number): void {
    const { probe, state, early } = incoming;
    if (probe === undefined || requestSentAt < probe.sentAt) return;
    incoming.probe = undefined;
    let from = state.length;
    for (const { offset, data, end } of [...early.values()].toSorted((a, b) => a.offset - b.offset)) {
      if (offset >= probe.requested) break;
      if (offset > from) this.request(ctx, incoming, from, offset);
      from = end === undefined ? offset + data.length : Infinity;
    }
    if (from < probe.requested) this.request(ctx, incoming, from, probe.requested);
  }

  /**
   * Stores the buffered pieces that continue the snapshot without a gap. Returns the snapshot's trailer if the last
   * piece was among them.
   */
  private store(ctx: PartContext, { id, state, early }: Incoming<State>): SnapshotEnd | undefined {
    for (;;) {
      const { length } = state;
      const piece = early.get(length);
      if (piece === undefined || piece.end !== undefined) return piece?.end;
      early.delete(length);
      const data = state.write(piece.data);
      const first = length === 0;
      ctx.persist({ type: "piece", first, origin: first ? id : undefined, data });
      if (state.length % NOTE_BYTES < piece.data.length) {
        ctx.note({ type: "snapshotArriving", from: id.node, bytes: state.length });
      }
    }
  }

  /** Requests more pieces once half of the flow control window is free, unless the disk is behind with its writes. */
  private requestNext(ctx: PartContext, incoming: Incoming<State>): void {
    if (incoming.state.values?.file?.isFull === true) return;
    const from = Math.max(incoming.requested, incoming.state.length);
    const to = incoming.state.length + this.windowBytes;
    if (2 * (to - from) >= this.windowBytes) {
      this.request(ctx, incoming, from, to);
      incoming.requested = to;
    }
  }

  /**
   * Requests a range of snapshot pieces. The request also acknowledges the pieces received so far, and the sender then
   * frees its copies. So the request is held back until those pieces are on this node's disk.
   */
  private request(ctx: PartContext, incoming: Incoming<State>, from: number, to: number): void {
    const { node, incarnation, stream } = incoming.id;
    const sentAt = Math.floor(ctx.now);
    const stored = incoming.state.length;
    ctx.send(node, { type: "pieceRequest", incarnation, stream, stored, from, to, sentAt });
  }

  /**
   * Called when the `pieces` timer fires. Asks the sender for a loss probe, which shows whether any requested
   * pieces were lost.
   */
  onTimeout(ctx: PartContext): void {
    const { incoming } = this;
    if (incoming === undefined) return;
    incoming.probe ??= { sentAt: Math.floor(ctx.now), requested: incoming.requested };
    this.request(ctx, incoming, 0, 0);
    ctx.setTimer("pieces", PROBE_MS);
  }

  /** Called on each tick of the retry timer. Drops the transfer if the sender has been silent for too long. */
  repeat(ctx: PartContext): void {
    if (this.incoming !== undefined && ++this.incoming.quietTicks > MAX_QUIET_TICKS) {
      this.drop(ctx);
    }
  }

  private drop(ctx: PartContext): void {
    this.incoming?.state.discard();
    this.end(ctx);
  }

  private end(ctx: PartContext): void {
    this.incoming = undefined;
    ctx.cancelTimer("pieces");
  }
}

/** Reads the sender's term from a snapshot's last piece. Any bytes after it are left for later releases to use. */
function senderTermOf({ data }: Piece): Term | undefined {
  if (data.length === 0) return undefined;
  const term = uint.read(new Reader(data));
  demand(term < ORDINALS, "its sender's term is too high");
  return term;
}

function isSame(a: TransferId, b: TransferId): boolean {
  return a.node === b.node && a.incarnation === b.incarnation && a.stream === b.stream;
}

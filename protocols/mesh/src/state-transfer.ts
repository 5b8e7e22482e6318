/**
 * Transfers a whole state to a member that is new, or too far behind for the recent changes (mesh-R11).
 *
 * The sender takes a snapshot, and the receiver pulls it in small pieces. A member receives one state at a time.
 *
 * On a quiet mesh, each pull is answered with one piece, so the transfer neither blocks an event loop nor fills the
 * connection. On a busy one, each answer queues behind the live changes, which can take a slow receiver seconds. With
 * one piece for each such round trip, the changes would pile up faster than the state arrives. So an answer is a run
 * of pieces, several times as large as the changes that were made since the previous answer.
 */

import type { NodeId } from "@quorate/kernel";

import type { CausalReplica, Snapshot, StateHeader } from "./causal-replica.ts";
import { pieceBytes, pieceOf } from "./table.ts";
import type { Ctx, Piece, Pull } from "./vocabulary.ts";

/** The receiver gives a transfer up after this many intervals without any data from the sender. */
const SILENT_TICKS = 10;
/**
 * Either side gives a transfer up after this many intervals without progress. The limit is high because pieces may wait
 * in a slow receiver's queue for a long time.
 */
const STALLED_TICKS = 60;
/** An answer has this many bytes of state for each byte of changes since the previous answer. */
const STATE_PER_CHANGE = 4;
/** The most pieces in one answer. They are 8 MiB by default, which is well within what a connection buffers. */
const RUN_PIECES = 64;
/** The receiver repeats an unanswered request after this many intervals. */
const RETRY_TICKS = 2;

interface Outgoing {
  readonly id: number;
  readonly nonce: number;
  readonly snapshot: Snapshot;
  /** The replica's `changedBytes` at the previous answer. */
  changedBytes: number;
  idleTicks: number;
}

interface Incoming {
  readonly from: NodeId;
  readonly id: number;
  /** The snapshot's nonce and header, which are known once its first piece has arrived. */
  first: { readonly nonce: number; readonly header: StateHeader } | undefined;
  /** The offset of the next piece to apply. */
  offset: number;
  /** The pieces that have arrived but are not applied yet, by offset. The network may reorder those of a run. */
  readonly arrived: Map<number, Piece>;
  idleTicks: number;
  silentTicks: number;
}

export class StateTransfer {
  private readonly outgoing: Map<NodeId, Outgoing> = new Map();
  private incoming: Incoming | undefined = undefined;
  private readonly pieceBytes: number;

  constructor(bufferBytes: number) {
    this.pieceBytes = pieceBytes(bufferBytes);
  }

  /** The member whose state this one is receiving, if any. */
  get source(): NodeId | undefined {
    return this.incoming?.from;
  }

  /** Asks a member for its state, unless a transfer is in progress. */
  start(ctx: Ctx, from: NodeId): void {
    if (this.incoming !== undefined) return;
    this.incoming = {
      from,
      id: ctx.choose(2 ** 32),
      first: undefined,
      offset: 0,
      arrived: new Map(),
      idleTicks: 0,
      silentTicks: 0,
    };
    this.pull(ctx);
  }

  /** Sends the pieces from the requested offset on. A request for the end of the snapshot releases it. */
  onPull(ctx: Ctx, from: NodeId, { id, offset, isRetry }: Pull, replica: CausalReplica, weight: number): void {
    if (offset === 0 && this.outgoing.get(from)?.id !== id) {
      const nonce = ctx.choose(2 ** 32);
      this.outgoing.set(from, {
        id,
        nonce,
        snapshot: replica.snapshot(),
        changedBytes: replica.changedBytes,
        idleTicks: 0,
      });
    }
    const outgoing = this.outgoing.get(from);
    if (outgoing?.id !== id) return;
    const { rows: all, ...header } = outgoing.snapshot;
    if (offset > 0 && offset >= all.length) return void this.outgoing.delete(from);
    outgoing.idleTicks = 0;
    // A retry gets one piece, because the first answer is often just late.
    const changedBytes = isRetry ? 0 : replica.changedBytes - outgoing.changedBytes;
    outgoing.changedBytes += changedBytes;
    let pieces = Math.min(RUN_PIECES, (STATE_PER_CHANGE * changedBytes) / this.pieceBytes);
    const shared = { type: "piece", id, nonce: outgoing.nonce, total: all.length, weight } as const;
    for (let [at, endsRun] = [offset, false]; !endsRun;) {
      const rows = pieceOf(all, at, this.pieceBytes);
      endsRun = --pieces <= 0 || at + rows.length >= all.length;
      ctx.sendEagerly(from, { ...shared, offset: at, header: at === 0 ? header : undefined, rows, endsRun });
      at += rows.length;
    }
  }

  /**
   * Notes that data has arrived from a member. If that is the sender, its next piece may be queued behind that data.
   */
  onHeard(from: NodeId): void {
    if (this.incoming?.from === from) this.incoming.silentTicks = 0;
  }

  /** Keeps a piece for {@link takeNext}, unless it is a duplicate or belongs to another snapshot. */
  onPiece(from: NodeId, piece: Piece): void {
    const { incoming } = this;
    if (incoming?.from !== from || incoming.id !== piece.id || piece.offset < incoming.offset) return;
    if (piece.header !== undefined) incoming.first = { nonce: piece.nonce, header: piece.header };
    if (incoming.first?.nonce === piece.nonce) incoming.arrived.set(piece.offset, piece);
  }

  /**
   * Returns the next piece with the header of its state, if it has arrived. Then call {@link advance} or {@link end}.
   */
  takeNext(): { readonly piece: Piece; readonly header: StateHeader } | undefined {
    const { incoming } = this;
    const piece = incoming?.arrived.get(incoming.offset);
    if (incoming?.first === undefined || piece === undefined) return undefined;
    incoming.arrived.delete(piece.offset);
    return { piece, header: incoming.first.header };
  }

  /** Moves past a piece, and asks for more at the end of a run. Returns whether the state is complete. */
  advance(ctx: Ctx, { rows, total, endsRun }: Piece): boolean {
    const incoming = this.incoming!;
    incoming.offset += rows.length;
    incoming.idleTicks = 0;
    if (endsRun && incoming.offset < total) this.pull(ctx);
    return incoming.offset >= total;
  }

  /** Ends the incoming transfer, whether or not all pieces have arrived, and lets the sender release its snapshot. */
  end(ctx: Ctx, replica: CausalReplica): void {
    const { from, id } = this.incoming!;
    ctx.sendEagerly(from, { type: "pull", id, offset: Number.MAX_SAFE_INTEGER, isRetry: false });
    this.incoming = undefined;
    replica.store.unstage();
  }

  /** Repeats a request that was lost, and gives up transfers that have stalled. Call it once per interval. */
  onTick(ctx: Ctx, replica: CausalReplica): void {
    for (const [to, outgoing] of this.outgoing) {
      if (++outgoing.idleTicks > STALLED_TICKS) this.outgoing.delete(to);
    }
    const { incoming } = this;
    if (incoming === undefined) return;
    if (++incoming.idleTicks > STALLED_TICKS || ++incoming.silentTicks > SILENT_TICKS) this.end(ctx, replica);
    else if (incoming.idleTicks % RETRY_TICKS === 0) this.pull(ctx, true);
  }

  private pull(ctx: Ctx, isRetry = false): void {
    const { from, id, offset } = this.incoming!;
    ctx.sendEagerly(from, { type: "pull", id, offset, isRetry });
  }
}

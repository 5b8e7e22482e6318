/**
 * Transfers a whole state to a member that is new, or too far behind for the recent changes (mesh-R11).
 *
 * The sender takes a snapshot, and the receiver pulls it piece by piece. Only one piece is in flight, so the transfer
 * neither blocks an event loop nor fills the connection that other messages need. A member receives one state at a
 * time.
 */

import type { NodeId } from "@quorate/kernel";

import type { Replica, Snapshot, StateHeader } from "./replica.ts";
import { pieceBytes, pieceOf } from "./table.ts";
import type { Ctx, Piece, Pull } from "./vocabulary.ts";

/** Either side gives a transfer up after this many intervals without progress. */
const PATIENCE_TICKS = 10;
/** The receiver repeats an unanswered request after this many intervals. */
const RETRY_TICKS = 2;

interface Outgoing {
  readonly id: number;
  readonly nonce: number;
  readonly snapshot: Snapshot;
  idleTicks: number;
}

interface Incoming {
  readonly from: NodeId;
  readonly id: number;
  /** The snapshot's nonce and header, which are known once its first piece has arrived. */
  first: { readonly nonce: number; readonly header: StateHeader } | undefined;
  offset: number;
  idleTicks: number;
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
    this.incoming = { from, id: ctx.choose(2 ** 32), first: undefined, offset: 0, idleTicks: 0 };
    this.pull(ctx);
  }

  /** Sends the requested piece. A request for the end of the snapshot releases it. */
  onPull(ctx: Ctx, from: NodeId, { id, offset }: Pull, replica: Replica, weight: number): void {
    if (offset === 0 && this.outgoing.get(from)?.id !== id) {
      const nonce = ctx.choose(2 ** 32);
      this.outgoing.set(from, { id, nonce, snapshot: replica.snapshot(), idleTicks: 0 });
    }
    const outgoing = this.outgoing.get(from);
    if (outgoing?.id !== id) return;
    const { rows: all, ...header } = outgoing.snapshot;
    if (offset > 0 && offset >= all.length) return void this.outgoing.delete(from);
    outgoing.idleTicks = 0;
    ctx.sendEagerly(from, {
      type: "piece",
      id,
      nonce: outgoing.nonce,
      offset,
      total: all.length,
      header: offset === 0 ? header : undefined,
      weight,
      rows: pieceOf(all, offset, this.pieceBytes),
    });
  }

  /** If this is the piece that the member is waiting for, returns the header of its state. */
  headerOf(from: NodeId, piece: Piece): StateHeader | undefined {
    const { incoming } = this;
    if (incoming?.from !== from || incoming.id !== piece.id) return undefined;
    if (incoming.offset !== piece.offset) return undefined;
    if (incoming.first === undefined) return piece.header;
    return incoming.first.nonce === piece.nonce ? incoming.first.header : undefined;
  }

  /** Asks for the piece after this one. Returns whether this one was the last. */
  advance(ctx: Ctx, { nonce, rows, total }: Piece, header: StateHeader): boolean {
    const incoming = this.incoming!;
    incoming.first ??= { nonce, header };
    incoming.offset += rows.length;
    incoming.idleTicks = 0;
    if (incoming.offset < total) this.pull(ctx);
    return incoming.offset >= total;
  }

  /** Ends the incoming transfer, whether or not all pieces have arrived, and lets the sender release its snapshot. */
  end(ctx: Ctx, replica: Replica): void {
    const { from, id } = this.incoming!;
    ctx.sendEagerly(from, { type: "pull", id, offset: Number.MAX_SAFE_INTEGER });
    this.incoming = undefined;
    replica.store.unstage();
  }

  /** Repeats a request that was lost, and gives up transfers that have stalled. Call it once per interval. */
  onTick(ctx: Ctx, replica: Replica): void {
    for (const [to, outgoing] of this.outgoing) {
      if (++outgoing.idleTicks > PATIENCE_TICKS) this.outgoing.delete(to);
    }
    const { incoming } = this;
    if (incoming === undefined) return;
    if (++incoming.idleTicks > PATIENCE_TICKS) this.end(ctx, replica);
    else if (incoming.idleTicks % RETRY_TICKS === 0) this.pull(ctx);
  }

  private pull(ctx: Ctx): void {
    const { from, id, offset } = this.incoming!;
    ctx.sendEagerly(from, { type: "pull", id, offset });
  }
}

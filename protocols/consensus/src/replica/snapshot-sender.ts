/**
 * The sender of snapshot transfers to replicas that lag behind the log (Raft §7, rules replica-S6 and replica-S7). The
 * receiver requests missing pieces, so the sender keeps only the open snapshot and the pieces that the receiver has not
 * stored.
 */

import { crc32c, type NodeId } from "@quorate/kernel";

import type { Index, SnapshotMeta } from "../log/entry.ts";
import type { LogOutput, LogRequest } from "../log/ordered-log.ts";
import { MARK, type PartContext, type Piece, type ReplicaPeerMessage } from "./messages.ts";
import { SnapshotDelegation } from "./snapshot-delegation.ts";
import type { SnapshotSource } from "./state-machine.ts";

type Message<T extends ReplicaPeerMessage["type"]> = Extract<ReplicaPeerMessage, { type: T }>;

/** A transfer fails after this many turns of the retry timer without a message from the receiver. */
const MAX_QUIET_TURNS = 20;
/** Maximum number of bytes sent beyond those that the receiver has stored. */
const MAX_BYTES = 16 << 20;

/** An open snapshot at its sender. */
export interface OpenedSnapshot<Source extends SnapshotSource = SnapshotSource> {
  readonly meta: SnapshotMeta;
  readonly source: Source;
}

class Outgoing {
  readonly epoch: number;
  readonly stream: number;
  readonly meta: SnapshotMeta;
  /** The leader, if this node sends on its behalf. */
  requestedBy: NodeId | undefined;
  /** Turns of the retry timer since the receiver's last message. */
  quietTurns = 0;
  private readonly source: SnapshotSource;
  /** Pieces that were read but not stored by the receiver. The last piece is kept until the transfer ends. */
  private readonly pieces: Piece[] = [];
  /** Size of everything read so far. */
  private length = 0;
  private checksum = 0;
  private isRead = false;

  constructor(
    epoch: number,
    stream: number,
    requestedBy: NodeId | undefined,
    { meta, source }: OpenedSnapshot,
  ) {
    this.epoch = epoch;
    this.stream = stream;
    this.requestedBy = requestedBy;
    this.meta = meta;
    this.source = source;
    this.read();
  }

  private read(): void {
    const { length: offset, meta } = this;
    const data = this.source.next();
    this.isRead = data === undefined;
    if (data === undefined) {
      const end = { meta, checksum: this.checksum };
      this.pieces.push({ offset, data: new Uint8Array(0), end });
      return;
    }
    this.pieces.push({ offset, data, end: undefined });
    this.length += data.length;
    this.checksum = crc32c(data, 0, data.length, this.checksum);
  }

  /** The first piece that the receiver has not stored. */
  get first(): Piece {
    return this.pieces[0]!;
  }

  /** The pieces that start at `from` or later and before `to`. Drops those before `stored`. */
  range({ stored, from, to }: Message<"pieceRequest">): readonly Piece[] {
    while (this.first.offset < stored && this.pieces.length > 1) this.pieces.shift();
    const end = Math.min(to, stored + MAX_BYTES);
    while (!this.isRead && this.length < end) this.read();
    return this.pieces.filter(({ offset }) => offset >= from && offset < end);
  }

  close(): void {
    this.source.close();
  }
}

export class SnapshotSender {
  readonly delegation: SnapshotDelegation = new SnapshotDelegation();
  private readonly transfers: Map<NodeId, Outgoing> = new Map();
  private streams = 0;

  /** The log after this entry is still needed by the receivers of snapshots. */
  get oldestIndex(): Index {
    const own = [...this.transfers.values()].map(({ meta }) => meta.index);
    return Math.min(...own, this.delegation.oldestIndex);
  }

  /** Whether this leader must open a snapshot itself: no node is sending one. */
  mustSend(ctx: PartContext, wanted: Extract<LogOutput, { type: "snapshotWanted" }>): boolean {
    return !this.transfers.has(wanted.to) && !this.delegation.delegate(ctx, wanted);
  }

  /**
   * Begins to send a snapshot.
   * @param epoch - Number of this node's start.
   * @param requestedBy - The leader, if another node asked for this transfer.
   */
  begin(
    ctx: PartContext,
    epoch: number,
    to: NodeId,
    requestedBy: NodeId | undefined,
    snapshot: OpenedSnapshot,
  ): void {
    const transfer = new Outgoing(epoch, ++this.streams, requestedBy, snapshot);
    this.transfers.set(to, transfer);
    ctx.note({ type: "snapshotSending", to, index: transfer.meta.index });
    this.report(ctx, to, transfer, "sending");
    this.send(ctx, to, transfer, transfer.first);
  }

  /** The leader requests that this follower sends a snapshot. Returns whether to open one. */
  accepts(
    ctx: PartContext,
    leader: NodeId,
    { to, atLeast }: Message<"sendSnapshot">,
    applied: Index,
  ): boolean {
    const transfer = this.transfers.get(to);
    if (transfer !== undefined) {
      // An earlier leader requested it. Its status is reported to the new one from now on.
      transfer.requestedBy = leader;
      this.report(ctx, to, transfer, "sending");
    } else if (applied < atLeast) {
      ctx.sendEagerly(leader, { type: "snapshotStatus", to, state: "failed", index: 0 });
    }
    return transfer === undefined && applied >= atLeast;
  }

  /** Returns the request that reports the result to the log. */
  onMessage(
    ctx: PartContext,
    from: NodeId,
    message: Message<"pieceRequest" | "transferEnded" | "snapshotStatus">,
  ): LogRequest | undefined {
    if (message.type === "snapshotStatus") return this.delegation.onStatus(from, message);
    const transfer = this.transfers.get(from);
    const { epoch, stream } = message;
    if (transfer?.epoch !== epoch || transfer.stream !== stream) return undefined;
    if (message.type === "transferEnded") {
      return this.onTransferEnded(ctx, from, transfer, message.index);
    }
    this.onPieceRequest(ctx, from, transfer, message);
    return undefined;
  }

  private onPieceRequest(
    ctx: PartContext,
    from: NodeId,
    transfer: Outgoing,
    request: Message<"pieceRequest">,
  ): void {
    transfer.quietTurns = 0;
    const { sentAt } = request;
    for (const piece of transfer.range(request)) this.send(ctx, from, transfer, piece, sentAt);
    if (request.from === request.to && sentAt > 0) this.send(ctx, from, transfer, MARK, sentAt);
  }

  /** The receiver's log is committed up to `index`. */
  private onTransferEnded(
    ctx: PartContext,
    from: NodeId,
    transfer: Outgoing,
    index: Index,
  ): LogRequest {
    if (index < transfer.meta.index)
      return this.fail(ctx, from, transfer, "its beginning is missing");
    this.end(from, transfer);
    ctx.note({ type: "snapshotSent", to: from, index });
    this.report(ctx, from, transfer, "done", index);
    return { type: "snapshotSent", to: from, index };
  }

  /** The retry timer fired. Returns the requests that report results to the log. */
  repeat(ctx: PartContext): readonly LogRequest[] {
    const failed: LogRequest[] = [];
    for (const [to, transfer] of this.transfers) {
      if (++transfer.quietTurns > MAX_QUIET_TURNS) {
        failed.push(this.fail(ctx, to, transfer, "it does not answer"));
        continue;
      }
      this.report(ctx, to, transfer, "sending");
      if (transfer.quietTurns <= 1) continue;
      // A mark at offset 0 lets the receiver begin the transfer. It answers any other with `transferEnded` if it has none.
      this.send(ctx, to, transfer, transfer.first.offset === 0 ? { ...MARK, offset: 0 } : MARK);
    }
    return [...failed, ...this.delegation.repeat()];
  }

  /** Reports to the leader that requested the transfer. */
  private report(
    ctx: PartContext,
    to: NodeId,
    { requestedBy, meta }: Outgoing,
    state: Message<"snapshotStatus">["state"],
    index: Index = meta.index,
  ): void {
    if (requestedBy === undefined) return;
    ctx.sendEagerly(requestedBy, { type: "snapshotStatus", to, state, index });
  }

  private send(
    ctx: PartContext,
    to: NodeId,
    { epoch, stream, meta: { index } }: Outgoing,
    piece: Piece,
    requestSentAt: number = 0,
  ): void {
    // Eagerly, because a snapshot holds only committed entries.
    ctx.sendEagerly(to, { type: "piece", epoch, stream, index, requestSentAt, ...piece });
  }

  private fail(ctx: PartContext, to: NodeId, transfer: Outgoing, reason: string): LogRequest {
    this.end(to, transfer);
    ctx.note({ type: "snapshotFailed", to, reason });
    this.report(ctx, to, transfer, "failed");
    return { type: "snapshotFailed", to };
  }

  private end(to: NodeId, transfer: Outgoing): void {
    transfer.close();
    this.transfers.delete(to);
  }
}

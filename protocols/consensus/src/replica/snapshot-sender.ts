/**
 * The sending side of snapshot transfers, for replicas that need compacted entries (Raft's `InstallSnapshot`, §7;
 * replica-S6, replica-S7). The receiver drives the transfer by requesting pieces. The sender keeps only the open
 * snapshot, and the pieces that the receiver has not stored yet.
 */

import type { NodeId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { LogOutput, LogRequest, LogVocabulary } from "../log/ordered-log.ts";
import { PROBE, type PartContext, type Piece, type ReplicaPeerMessage } from "./messages.ts";
import {
  canOpen,
  type OpenedSnapshot,
  openSnapshot,
  type SnapshotOrigin,
  OutgoingTransfer,
  type LiveValues,
} from "./outgoing-transfer.ts";
import { SnapshotDelegation } from "./snapshot-delegation.ts";

type Message<T extends ReplicaPeerMessage["type"]> = Extract<ReplicaPeerMessage, { type: T }>;

/** A transfer fails after this many ticks of the retry timer without a message from the receiver. */
const MAX_QUIET_TICKS = 20;
/**
 * The receiver may ask for pieces that the sender has already dropped. That can be harmless, because the request may be
 * old and delayed. So the transfer fails only if no valid request has arrived for this many ticks of the retry timer.
 */
const OUTDATED_TICKS = 2;

export class SnapshotSender {
  readonly delegation: SnapshotDelegation = new SnapshotDelegation();
  private readonly transfers: Map<NodeId, OutgoingTransfer> = new Map();
  private streams = 0;

  /**
   * The lowest log index at which any snapshot in transfer ends. The entries after it must be kept, because the
   * snapshot's receiver will need them next.
   */
  get oldestIndex(): Index {
    const own = [...this.transfers.values()].map(({ index, isOpen }) => (isOpen ? index : Infinity));
    return Math.min(...own, this.delegation.oldestIndex);
  }

  /** Tries to delegate a wanted snapshot to a follower. Returns true if this leader must start the transfer itself. */
  mustSend(ctx: PartContext, wanted: Extract<LogOutput, { type: "snapshotWanted" }>): boolean {
    return !this.transfers.has(wanted.to) && !this.delegation.delegate(ctx, wanted);
  }

  /**
   * Starts sending a snapshot.
   * @param incarnation - How many times this node has started.
   * @param requestedBy - The leader, if another node asked for this transfer.
   */
  begin(
    ctx: PartContext,
    incarnation: number,
    to: NodeId,
    requestedBy: NodeId | undefined,
    snapshot: OpenedSnapshot | LiveValues,
  ): void {
    const transfer = new OutgoingTransfer(incarnation, ++this.streams, requestedBy, snapshot);
    this.transfers.set(to, transfer);
    ctx.note({ type: "snapshotSending", to, index: transfer.index });
    this.report(ctx, to, transfer, "sending");
    if (transfer.first !== undefined) this.send(ctx, to, transfer, transfer.first);
  }

  /**
   * Advances the transfers that are in their first phase, in which large values are sent from the live state. Once a
   * transfer has sent the newest value, this opens its snapshot. Returns the requests that tell the log of failed
   * transfers.
   */
  follow<L extends LogVocabulary, R>(ctx: PartContext, original: SnapshotOrigin<L, R>): LogRequest[] {
    const { applied, machine, stop } = original.execution;
    const failed: LogRequest[] = [];
    for (const [to, transfer] of this.transfers) {
      const { reader, isOpen } = transfer;
      if (!isOpen && (stop !== undefined || reader?.values !== machine.values)) {
        transfer.failure ||= "this member has discarded its own state";
      }
      if (transfer.failure !== "") failed.push(this.fail(ctx, to, transfer, transfer.failure));
      else if (!isOpen) {
        transfer.index = applied;
        if (!transfer.isCaughtUp || !canOpen(original)) continue;
        const pieces = transfer.open(openSnapshot(original, reader?.lastRef ?? 0));
        for (const piece of pieces) this.send(ctx, to, transfer, piece);
      }
    }
    return failed;
  }

  /** Handles the leader's request that this follower send a snapshot. Returns whether to start a new transfer. */
  accepts(ctx: PartContext, leader: NodeId, { to, atLeast }: Message<"sendSnapshot">, applied: Index): boolean {
    const transfer = this.transfers.get(to);
    if (transfer !== undefined) {
      // The transfer is already running for an earlier leader. Report its status to the new leader from now on.
      transfer.requestedBy = leader;
      this.report(ctx, to, transfer, "sending");
    } else if (applied < atLeast) {
      ctx.sendEagerly(leader, { type: "snapshotStatus", to, state: "failed", index: 0 });
    }
    return transfer === undefined && applied >= atLeast;
  }

  /**
   * Handles a message about a transfer. If the transfer has ended, returns the request that tells the log its outcome.
   */
  onMessage(
    ctx: PartContext,
    from: NodeId,
    message: Message<"pieceRequest" | "transferEnded" | "snapshotStatus">,
  ): LogRequest | undefined {
    if (message.type === "snapshotStatus") return this.delegation.onStatus(from, message);
    const transfer = this.transfers.get(from);
    const { incarnation, stream } = message;
    if (transfer?.incarnation !== incarnation || transfer.stream !== stream) {
      // The transfer has ended, or this node has restarted. The receiver would wait long before it asks for another
      // one.
      const ended = { type: "piece", incarnation, stream, index: 0, requestSentAt: 0, ...PROBE } as const;
      if (message.type === "pieceRequest") ctx.sendEagerly(from, ended);
      return undefined;
    }
    if (message.type === "transferEnded") {
      return this.onTransferEnded(ctx, from, transfer, message.index);
    }
    return this.onPieceRequest(ctx, from, transfer, message);
  }

  /**
   * Sends the requested pieces, or fails the transfer if the sender has already dropped them.
   *
   * The sender drops pieces once the receiver has stored them. But a receiver that restarts discards a partial snapshot
   * with large values. A delayed message can then make it begin the same transfer again, from the first piece. Such a
   * transfer can never finish, so the receiver's requests must not keep it alive.
   */
  private onPieceRequest(
    ctx: PartContext,
    from: NodeId,
    transfer: OutgoingTransfer,
    request: Message<"pieceRequest">,
  ): LogRequest | undefined {
    if (request.stored >= (transfer.first?.offset ?? 0)) transfer.quietTicks = 0;
    else if (transfer.quietTicks >= OUTDATED_TICKS) {
      return this.fail(ctx, from, transfer, "it has lost pieces that it had stored");
    }
    const { sentAt } = request;
    for (const piece of transfer.range(request.stored, request.from, request.to))
      this.send(ctx, from, transfer, piece, sentAt);
    if (request.from === request.to && sentAt > 0) this.send(ctx, from, transfer, PROBE, sentAt);
    return undefined;
  }

  /**
   * Ends a snapshot transfer at the receiver's request. `index` is the receiver's commit index, and the transfer counts
   * as successful if that has reached the snapshot's index.
   */
  private onTransferEnded(ctx: PartContext, from: NodeId, transfer: OutgoingTransfer, index: Index): LogRequest {
    if (index < transfer.index) return this.fail(ctx, from, transfer, "its beginning is missing");
    this.end(from, transfer);
    ctx.note({ type: "snapshotSent", to: from, index });
    this.report(ctx, from, transfer, "done", index);
    return { type: "snapshotSent", to: from, index };
  }

  /**
   * Called on each tick of the retry timer. Probes receivers that have gone silent. If one stays silent for too long,
   * its transfer fails, and the result has a request that tells the log so.
   */
  repeat(ctx: PartContext): readonly LogRequest[] {
    const failed: LogRequest[] = [];
    for (const [to, transfer] of this.transfers) {
      if (++transfer.quietTicks > MAX_QUIET_TICKS) {
        failed.push(this.fail(ctx, to, transfer, "it does not answer"));
        continue;
      }
      this.report(ctx, to, transfer, "sending");
      if (transfer.quietTicks <= 1) continue;
      // Probe the silent receiver with an empty piece. If the probe has offset 0, the receiver can begin the transfer
      // with it. With any other offset, a receiver that does not know the transfer answers `transferEnded`.
      this.send(ctx, to, transfer, (transfer.first?.offset ?? 0) === 0 ? { ...PROBE, offset: 0 } : PROBE);
    }
    return [...failed, ...this.delegation.repeat()];
  }

  /** Reports to the leader that requested the transfer. */
  private report(
    ctx: PartContext,
    to: NodeId,
    transfer: OutgoingTransfer,
    state: Message<"snapshotStatus">["state"],
    index: Index = transfer.index,
  ): void {
    const { requestedBy } = transfer;
    if (requestedBy === undefined) return;
    ctx.sendEagerly(requestedBy, { type: "snapshotStatus", to, state, index });
  }

  private send(
    ctx: PartContext,
    to: NodeId,
    { incarnation, stream, index }: OutgoingTransfer,
    piece: Piece,
    requestSentAt: number = 0,
  ): void {
    // Send without waiting for the disk, because a snapshot holds only committed entries.
    ctx.sendEagerly(to, { type: "piece", incarnation, stream, index, requestSentAt, ...piece });
  }

  private fail(ctx: PartContext, to: NodeId, transfer: OutgoingTransfer, reason: string): LogRequest {
    this.end(to, transfer);
    ctx.note({ type: "snapshotFailed", to, reason });
    this.report(ctx, to, transfer, "failed");
    return { type: "snapshotFailed", to };
  }

  private end(to: NodeId, transfer: OutgoingTransfer): void {
    transfer.close();
    this.transfers.delete(to);
  }
}

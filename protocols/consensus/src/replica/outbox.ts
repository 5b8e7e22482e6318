/**
 * Holds this node's commands until they are executed. The commands of one event loop turn form a batch. Batches are
 * sent to the leader in order, within a window, and are sent again after a loss or a change of leader. Resending is
 * safe because replicas execute each batch once (see {@link Sessions}).
 */

import { decode, encode, type NodeId, type RequestId } from "@quorate/kernel";

import { type Batch, batchCodec, type Item, WITHDRAWN } from "./batch.ts";
import type { ReplicaConfig } from "./config.ts";
import type { PartContext } from "./messages.ts";

/** An encoded batch of this node's commands, with the id of the client request for each command. */
export interface OwnBatch {
  readonly sequence: number;
  readonly data: Uint8Array;
  readonly ids: readonly RequestId[];
  /** A copy of `ids` in which each request is replaced by undefined once it is answered. */
  readonly waiting: (RequestId | undefined)[];
}

export class Outbox {
  /** This replica's incarnation, which rises at each start, and when its session is lost (replica-S2). */
  incarnation = 0;
  /** Total size of the commands in the outbox. */
  bytes = 0;
  /** Sequence number of the last batch that was completed and encoded. */
  private sequence = 0;
  /** The batches up to this sequence number are executed, and this node knows their outcomes. */
  private applied = 0;
  /** The value of `applied` at the last call of `checkIfStuck`. */
  private appliedBefore = 0;
  /**
   * The value of `applied` when a lost batch last caused a resend (`reportGap`). It prevents a second resend for the
   * same gap.
   */
  private gapAt = -1;
  /** How many times this node has asked the leader whether a batch is lost. Each question carries this number. */
  private round = 0;
  /**
   * The value of `round` when this node last resent its batches. If the leader reports a lost batch for that round or
   * an earlier one, the batch has already been resent, so the report is ignored.
   */
  private rewoundAt = 0;
  /** The last batch sent to the current leader. */
  private sent = 0;
  /** The last batch sent to any leader. */
  private everSent = 0;
  /** Bytes of batches that were sent but not executed. */
  private inflightBytes = 0;
  private readonly batches: Map<number, OwnBatch> = new Map();
  /** Requests whose commands were withdrawn, and so must not be sent again. */
  private readonly withdrawn: Set<RequestId> = new Set();
  private items: Item[] = [];
  private ids: RequestId[] = [];
  private itemBytes = 0;
  private timeMs = 0;

  /** Adds a command to the batch that is being collected. Returns whether the batch has reached `batchBytes`. */
  add(id: RequestId, item: Item, timeMs: number, batchBytes: number): boolean {
    this.items.push(item);
    this.ids.push(id);
    const bytes = item.command.length + 8;
    this.itemBytes += bytes;
    this.bytes += bytes;
    this.timeMs = Math.max(this.timeMs, timeMs);
    return this.itemBytes >= batchBytes;
  }

  /** Completes the batch that is being collected and queues it for sending. Does nothing if the batch is empty. */
  close(client: string): void {
    if (this.items.length === 0) return;
    const sequence = ++this.sequence;
    const { incarnation, timeMs, items, ids, applied: acknowledged } = this;
    const data = encode(batchCodec, { client, incarnation, sequence, acknowledged, timeMs, items });
    this.batches.set(sequence, { sequence, data, ids, waiting: ids.slice() });
    this.bytes += data.length - this.itemBytes;
    this.items = [];
    this.ids = [];
    this.itemBytes = 0;
  }

  /** The next batch to send, unless more than `windowBytes` would be in flight. One batch is always allowed. */
  nextToSend(windowBytes: number): OwnBatch | undefined {
    const batch = this.batches.get(this.sent + 1);
    if (batch === undefined) return undefined;
    const next = this.withoutWithdrawn(batch);
    const first = this.sent === this.applied;
    if (!first && this.inflightBytes + next.data.length > windowBytes) return undefined;
    this.everSent = Math.max(this.everSent, ++this.sent);
    this.inflightBytes += next.data.length;
    return next;
  }

  /**
   * Cancels a request's command, so that it is left out whenever its batch is sent from now on. If the batch was sent
   * before, the command may still be executed, because replicas execute whichever copy of a batch is committed first.
   * @param isOrdered - Whether later commands depend on this one. If so, it is not cancelled once it has been sent.
   *   Otherwise a later command that is still in transit could be executed without it. The check assumes that request
   *   ids increase.
   */
  withdraw(id: RequestId, isOrdered: boolean = false): void {
    if (isOrdered && id <= (this.batches.get(this.everSent)?.ids.at(-1) ?? -1)) return;
    this.withdrawn.add(id);
  }

  /** Restarts sending from the oldest batch that is not executed. */
  rewind(): void {
    this.sent = this.applied;
    this.inflightBytes = 0;
    this.rewoundAt = this.round;
  }

  /**
   * Called when the leader answers `batchLost`. Resends the batches that are not executed yet. `round` identifies the
   * question that the leader is answering. If the batches were resent after that question, the answer is ignored.
   */
  reportLoss(round: number): void {
    if (round > this.rewoundAt) this.rewind();
  }

  /**
   * Called when one of this node's batches was committed before its predecessor, which means that the predecessor was
   * lost. Resends the batches that are not executed yet. Every later batch reveals the same gap, so only the first call
   * for a gap resends.
   */
  reportGap(): void {
    if (this.gapAt === this.applied) return;
    this.gapAt = this.applied;
    this.rewind();
  }

  /**
   * Called periodically. If no batch was executed since the last call, asks the leader whether one is lost. It does not
   * resend blindly, because the batches may just be waiting on a slow link or in the leader's log (replica-S3).
   */
  checkIfStuck(ctx: Pick<PartContext, "self" | "sendEagerly">, leader: NodeId | undefined): void {
    const { incarnation, sent: sequence } = this;
    const isStuck = this.appliedBefore === this.applied && sequence > this.applied;
    this.appliedBefore = this.applied;
    this.gapAt = -1;
    if (!isStuck || leader === undefined) return;
    if (leader === ctx.self) return this.rewind();
    // Batches are sent without waiting for the disk. Send this message in the same way, so that it stays in order with
    // them.
    ctx.sendEagerly(leader, { type: "forwarded", incarnation, round: ++this.round, sequence });
  }

  /**
   * Returns the request that waits for the command at `offset` of a batch, if the batch came from this node. Each
   * request is returned only once.
   */
  takeRequest(self: string, { client, incarnation, sequence }: Batch, offset: number): RequestId | undefined {
    if (client !== self || incarnation !== this.incarnation) return undefined;
    const waiting = this.batches.get(sequence)?.waiting;
    if (waiting === undefined) return undefined;
    const id = waiting[offset];
    waiting[offset] = undefined;
    return id;
  }

  /** Removes a batch whose outcomes are known, and returns it. Returns undefined if it was already removed. */
  settle(sequence: number): OwnBatch | undefined {
    const batch = this.batches.get(sequence);
    if (batch === undefined) return undefined;
    this.batches.delete(sequence);
    if (this.withdrawn.size > 0) for (const id of batch.ids) this.withdrawn.delete(id);
    this.bytes -= batch.data.length;
    this.applied = Math.max(this.applied, sequence);
    if (sequence <= this.sent) this.inflightBytes -= batch.data.length;
    else this.sent = sequence;
    return batch;
  }

  /** Whether these batches fit a state in which this incarnation's batches up to number `last` are executed. */
  canContinueAfter(last: number): boolean {
    return last >= this.applied && last <= this.everSent;
  }

  /** Removes all commands, and returns their requests. */
  clear(client: string): readonly RequestId[] {
    this.close(client);
    const ids = this.unsettled().flatMap(({ sequence }) => this.settle(sequence)!.waiting);
    return ids.filter((id) => id !== undefined);
  }

  /** Returns the batches whose outcomes are not known yet, in order. */
  unsettled(): readonly OwnBatch[] {
    return [...this.batches.values()];
  }

  /** Returns the reason why a command cannot be added now, if any. An empty outbox is never `overloaded`. */
  refusalOf(
    { length }: Uint8Array,
    { commandBytes, queuedBytes }: Pick<ReplicaConfig, "commandBytes" | "queuedBytes">,
  ): "tooLarge" | "overloaded" | undefined {
    if (length > commandBytes) return "tooLarge";
    const isEmpty = this.batches.size === 0 && this.items.length === 0;
    return isEmpty || this.bytes + length <= queuedBytes ? undefined : "overloaded";
  }

  private withoutWithdrawn(batch: OwnBatch): OwnBatch {
    const { sequence, ids } = batch;
    if (this.withdrawn.size === 0 || !ids.some((id) => this.withdrawn.has(id))) return batch;
    const content = decode(batchCodec, batch.data);
    const items = content.items.map((item, i) => {
      return this.withdrawn.delete(ids[i]!) ? WITHDRAWN : item;
    });
    const data = encode(batchCodec, { ...content, items });
    this.bytes += data.length - batch.data.length;
    const replaced = { ...batch, data };
    this.batches.set(sequence, replaced);
    return replaced;
  }
}

/** Adds transactions from other nodes to the pool. Those nodes are not trusted, so their work is rate-limited. */

import { setImmediate as otherEvents, setTimeout as pause } from "node:timers/promises";

import { RateLimiter, PeerFaults } from "@quorate/blockchain";
import { type NodeId, OneAtATime } from "@quorate/kernel";

import type { ExecutionClient } from "../execution-client.ts";
import { hashInBlock } from "../execution/transactions.ts";
import { checkLowestFee, readTransaction } from "../pool/validation.ts";
import { Rejection } from "../pool/rejection.ts";

/**
 * Maximum total size of the received transactions that are waiting for verification. Further ones are dropped, which is
 * safe because their sender will resend them.
 */
const WAITING_BYTES = 32 << 20;
/** One sender's share of that, so that it cannot crowd out the others. */
const SENDER_BYTES = 4 << 20;
/** A waiting message counts as this much larger, so that tiny messages cannot pile up. */
const MESSAGE_BYTES = 512;
/**
 * The time that verifying one sender's transactions may take in each second. Its further ones wait. Nothing shows
 * whether a transaction will ever be paid for, so all of them count. A chain at full speed needs about this much.
 */
const MS_PER_SECOND = 330;
/** How many transactions are verified in a row before yielding to the event loop. */
const AT_ONCE = 50;

export class IncomingTransactions {
  private readonly faults = new PeerFaults();
  private readonly limiter = new RateLimiter(MS_PER_SECOND);
  private waitingBytes = 0;
  /** The senders that have messages waiting. Each one's are handled in order. */
  private readonly senders = new Map<NodeId, { bytes: number; readonly queue: OneAtATime }>();
  private verified = 0;
  private isClosed = false;
  private readonly onAccepted: (transaction: Uint8Array, from: NodeId) => void;

  constructor(onAccepted: (transaction: Uint8Array, from: NodeId) => void) {
    this.onAccepted = onAccepted;
  }

  /**
   * @param isKnown - Whether the sender is a peer or in `--peers`. Such a node has its share however much others have
   *   sent.
   */
  async receive(
    client: ExecutionClient,
    from: NodeId,
    transactions: readonly Uint8Array[],
    isKnown: boolean = false,
  ): Promise<void> {
    const bytes = transactions.reduce((sum, { length }) => sum + length, MESSAGE_BYTES);
    const sender = this.senders.get(from) ?? { bytes: 0, queue: new OneAtATime() };
    if ((!isKnown && this.waitingBytes + bytes > WAITING_BYTES) || sender.bytes + bytes > SENDER_BYTES) return;
    this.senders.set(from, sender);
    sender.bytes += bytes;
    this.waitingBytes += bytes;
    try {
      await sender.queue.run(() => this.addAll(client, from, transactions));
    } finally {
      this.waitingBytes -= bytes;
      if ((sender.bytes -= bytes) === 0) this.senders.delete(from);
    }
  }

  /** Drops the transactions that are still waiting. */
  close(): void {
    this.isClosed = true;
  }

  private async addAll(client: ExecutionClient, from: NodeId, transactions: readonly Uint8Array[]): Promise<void> {
    for (const each of transactions) {
      const waitMs = this.isClosed ? 0 : this.limiter.waitMs(performance.now(), from);
      if (waitMs > 0) await pause(waitMs);
      else if (++this.verified % AT_ONCE === 0) await otherEvents();
      if (this.isClosed || this.faults.isBanned(performance.now(), from)) return;
      await this.add(client, from, each);
    }
  }

  private async add(client: ExecutionClient, from: NodeId, bytes: Uint8Array): Promise<void> {
    const startMs = performance.now();
    const charge = (): void => this.limiter.spend(performance.now(), from, performance.now() - startMs);
    // Correct nodes resend the transactions that wait, so a duplicate is not decoded again.
    if (client.pool.get(hashInBlock(bytes)) !== undefined) return charge();
    let isWellFormed = false;
    try {
      const tx = readTransaction(bytes, client.rules);
      if (Buffer.compare(bytes, tx.serialize()) !== 0) throw new Rejection("rlp: non-canonical encoding");
      isWellFormed = true;
      charge();
      checkLowestFee(tx, client.rules);
      await client.pool.add(tx);
      // Pass on the transaction's own bytes, because `bytes` is a view that would keep the whole message in memory.
      this.onAccepted(tx.serialize(), from);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      // Blame the peer only for a malformed transaction. An honest peer's transaction can be refused too, if this node
      // has a full pool or a newer state.
      if (!isWellFormed) this.faults.add(performance.now(), from);
    }
  }
}

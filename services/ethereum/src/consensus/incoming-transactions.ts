/** Verifies the transactions that other nodes send, and adds them to the pool. */

import { setImmediate as otherEvents } from "node:timers/promises";

import { PeerFaults } from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";

import type { ExecutionClient } from "../execution-client.ts";
import { readTransaction } from "../pool/admission.ts";
import { Rejection } from "../pool/rejection.ts";

/**
 * Maximum total size of the received transactions that are waiting for verification. Further ones are dropped, which is
 * safe because their sender will resend them.
 */
const WAITING_BYTES = 16 << 20;

/** How many transactions are verified in a row before yielding to the event loop. */
const AT_ONCE = 50;

export class IncomingTransactions {
  private readonly faults = new PeerFaults();
  private waiting = 0;
  private readonly onAccepted: (transaction: Uint8Array, from: NodeId) => void;

  constructor(onAccepted: (transaction: Uint8Array, from: NodeId) => void) {
    this.onAccepted = onAccepted;
  }

  async receive(client: ExecutionClient, from: NodeId, transactions: readonly Uint8Array[]): Promise<void> {
    const bytes = transactions.reduce((sum, { length }) => sum + length, 0);
    if (this.waiting + bytes > WAITING_BYTES || this.isBanned(from)) return;
    this.waiting += bytes;
    try {
      for (const [i, each] of transactions.entries()) {
        if (i % AT_ONCE === AT_ONCE - 1) await otherEvents();
        if (this.isBanned(from)) return;
        await this.add(client, from, each);
      }
    } finally {
      this.waiting -= bytes;
    }
  }

  private async add(client: ExecutionClient, from: NodeId, bytes: Uint8Array): Promise<void> {
    let isReadable = false;
    try {
      const tx = readTransaction(bytes, client.rules);
      isReadable = true;
      await client.pool.add(tx);
      this.onAccepted(bytes, from);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      // Blame the peer only for a malformed transaction. An honest peer's transaction can be refused too, if this node
      // already has it or has a newer state.
      if (!isReadable) this.faults.add(performance.now(), from);
    }
  }

  private isBanned(peer: NodeId): boolean {
    return this.faults.isBanned(performance.now(), peer);
  }
}

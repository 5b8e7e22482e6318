/**
 * Tracks the transactions that this node's clients have submitted. Messages to other nodes can be lost, so these
 * transactions are sent again periodically until a block includes them.
 *
 * A transaction from another node is also sent again if it stays in the pool although a block could include it. That
 * node may have failed before any validator received the transaction, which would block all later transactions from the
 * same account.
 */

import type { TypedTransaction } from "@ethereumjs/tx";

import { hashOf, type Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { checkLowestFee } from "../pool/validation.ts";

/**
 * Maximum number of transactions that one call of `sendAgain` resends. The limit applies separately to our own clients'
 * transactions and to other nodes'.
 */
const AT_ONCE = 100;

export class OwnTransactions {
  private readonly client: ExecutionClient;
  private readonly send: (transaction: Uint8Array) => void;
  /** Hashes of our clients' transactions that are not in a block yet. The one that was sent longest ago comes first. */
  private readonly waiting = new Set<Hex>();
  /**
   * The transactions that were first in line for a block at the previous call of {@link sendAgain}. Any that are still
   * in line at the next call count as stuck.
   */
  private candidates: ReadonlySet<Hex> = new Set();

  constructor(client: ExecutionClient, send: (transaction: Uint8Array) => void) {
    this.client = client;
    this.send = send;
  }

  /**
   * Adds a client's transaction to the pool, and sends it to the other nodes.
   * @throws Rejection if the pool refuses it, or if its fee is so low that no block could ever include it.
   */
  async add(tx: TypedTransaction): Promise<Hex> {
    checkLowestFee(tx, this.client.rules);
    const hash = await this.client.pool.add(tx);
    this.waiting.add(hash);
    this.send(tx.serialize());
    return hash;
  }

  sendAgain(): void {
    const { pool } = this.client;
    for (const hash of this.waiting) {
      if (pool.get(hash) === undefined) this.waiting.delete(hash);
    }
    for (const hash of [...this.waiting].slice(0, AT_ONCE)) {
      this.waiting.delete(hash);
      this.waiting.add(hash);
      this.send(pool.get(hash)!.serialize());
    }
    const candidates = this.client.candidates().slice(0, AT_ONCE);
    for (const tx of candidates) {
      const hash = hashOf(tx);
      if (this.candidates.has(hash) && !this.waiting.has(hash)) this.send(tx.serialize());
    }
    this.candidates = new Set(candidates.map((tx) => hashOf(tx)));
  }
}

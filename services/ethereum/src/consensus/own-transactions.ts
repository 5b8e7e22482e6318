/**
 * Transactions of this node's clients. Messages to other nodes can be lost, so those that no block
 * contains yet are sent again from time to time.
 *
 * So are other transactions that stay in the pool although a block could contain them. Their first node
 * may have failed before a validator received them, and the later ones of their sender wait for them.
 */

import type { TypedTransaction } from "@ethereumjs/tx";

import { hashOf, type Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";

/** Transactions that are sent again at a time. */
const AT_ONCE = 100;

export class OwnTransactions {
  private readonly client: ExecutionClient;
  private readonly send: (transaction: Uint8Array) => void;
  /** Those sent longest ago are the first. */
  private readonly waiting = new Set<Hex>();
  /** The first candidates for a block at the last call of {@link sendAgain}. */
  private candidates: ReadonlySet<Hex> = new Set();

  constructor(client: ExecutionClient, send: (transaction: Uint8Array) => void) {
    this.client = client;
    this.send = send;
  }

  /** Puts a transaction into the pool, and sends it to the other nodes. @throws Rejection */
  async add(tx: TypedTransaction): Promise<Hex> {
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

/** Issues a coordinator's transaction names, and tracks which transactions are still open. */

import type { NodeId } from "@quorate/kernel";

import type { TxId } from "./outcome.ts";
import { parseTxId, txId } from "./tx-id.ts";

export class TxNames {
  /** Counts the starts of this node. */
  incarnation = 0;
  private sequence = 0;
  /**
   * Start times of the open transactions, oldest first. A transaction is open until its client asks to commit or abort
   * it.
   */
  private readonly open: Map<TxId, number> = new Map();

  get size(): number {
    return this.open.size;
  }

  begin(coordinator: NodeId, now: number): TxId {
    const tx = txId({ coordinator, incarnation: this.incarnation, sequence: ++this.sequence });
    this.open.set(tx, now);
    return tx;
  }

  /** Marks a transaction as no longer open. Returns false if it was not open. */
  close(tx: TxId): boolean {
    return this.open.delete(tx);
  }

  /** Closes the transactions that were begun before a time. */
  expire(before: number): void {
    for (const [tx, begun] of this.open) {
      if (begun >= before) return;
      this.open.delete(tx);
    }
  }

  /**
   * Returns the lowest sequence number among this coordinator's unfinished transactions since its last start.
   * Participants may forget all transactions below this "floor".
   * @param undecided - Transactions that were closed and have not ended.
   */
  floor(undecided: Iterable<TxId>): number {
    let floor = this.sequence + 1;
    for (const tx of [...this.open.keys(), ...undecided]) {
      const { incarnation, sequence } = parseTxId(tx)!;
      if (incarnation === this.incarnation) floor = Math.min(floor, sequence);
    }
    return floor;
  }
}

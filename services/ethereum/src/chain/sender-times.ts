import type { TypedTransaction } from "@ethereumjs/tx";
import { BoundedMap } from "@quorate/kernel";

import { Stopwatch } from "../execution/stopwatch.ts";

const HALF_LIFE_MS = 300_000;
/** The most time that counts against a sender. Without a cap, a long-running job would wait for minutes behind a new job. */
const MOST_MS = 10_000;
/** The speed of ordinary contract code, from which we estimate the time of a transaction that has not run yet. */
const GAS_PER_MS = 10_000;

/** Records how much processor time each sender's transactions have recently taken on this node, in any proposer's blocks. */
export class SenderTimes {
  private readonly used = new BoundedMap<string, { readonly ms: number; readonly atMs: number }>(10_000);

  /** Executes a transaction with `run`, and adds the time to its sender's, even if the execution fails. */
  charge<T>(tx: TypedTransaction, run: () => Promise<T>): Promise<T> {
    const [sender, stopwatch] = [tx.getSenderAddress().toString(), new Stopwatch()];
    return run().finally(() => {
      const ms = Math.min(MOST_MS, this.recentMs(sender) + stopwatch.read());
      this.used.set(sender, { ms, atMs: performance.now() });
    });
  }

  /**
   * Puts the senders that have used the least time first, and keeps the order of each sender's transactions. An estimate
   * for the sender's next transaction counts too, so that a transfer passes fifty heavy senders that have only just begun.
   */
  lightestFirst(candidates: readonly TypedTransaction[]): readonly TypedTransaction[] {
    const senderMs = new Map<string, number>();
    const weighed = candidates.map((tx) => {
      const sender = tx.getSenderAddress().toString();
      if (!senderMs.has(sender)) senderMs.set(sender, this.recentMs(sender) + Number(tx.gasLimit) / GAS_PER_MS);
      return { tx, ms: senderMs.get(sender)! };
    });
    return weighed.toSorted((a, b) => a.ms - b.ms).map(({ tx }) => tx);
  }

  private recentMs(sender: string): number {
    const used = this.used.get(sender);
    return used === undefined ? 0 : used.ms / 2 ** ((performance.now() - used.atMs) / HALF_LIFE_MS);
  }
}

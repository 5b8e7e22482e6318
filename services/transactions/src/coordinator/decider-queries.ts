/**
 * The queries of recovery to deciding databases, for the prepared branches of one participant. They run beside the
 * polls of that participant: a database that hangs, or waits for its standby, delays only the transactions it decides.
 */

import type { Outcome, TxId } from "@quorate/commit";

import { QUERY_MS } from "../participants/participant.ts";
import type { Participants } from "../participants/participants.ts";
import { within } from "../time.ts";
import { parseTxId } from "../tx-id.ts";
import { outcomeAt } from "./decider.ts";

export class DeciderQueries {
  /** Databases with a running query. */
  private readonly busy = new Set<string>();
  /** Outcomes that were received and not returned yet. */
  private received = new Map<TxId, Outcome>();

  /**
   * Starts queries for `txs`, and returns the outcomes that are known after `waitMs`. A later call returns the others.
   *
   * @param clock - The clock of the ledger. Transactions past their deadline are aborted unless they have committed.
   */
  async outcomes(
    participants: Participants,
    txs: readonly TxId[],
    clock: { readonly nowMs: number },
    waitMs: number,
  ): Promise<ReadonlyMap<TxId, Outcome>> {
    const open = txs.filter((tx) => !this.received.has(tx));
    const deciders = new Set(open.map((tx) => parseTxId(tx)!.decider!));
    const started = Array.from(deciders, async (decider) => {
      if (this.busy.has(decider)) return;
      this.busy.add(decider);
      for (const tx of open.filter((each) => parseTxId(each)!.decider === decider)) {
        const query = outcomeAt(participants, tx, clock);
        // If the database is unreachable, its own poll reports that.
        const outcome = await within(performance.now() + QUERY_MS, query).catch(() => undefined);
        if (outcome !== undefined) this.received.set(tx, outcome);
      }
      this.busy.delete(decider);
    });
    await within(performance.now() + waitMs, Promise.all(started)).catch(() => {});
    const { received } = this;
    this.received = new Map();
    return new Map(txs.flatMap((tx) => (received.has(tx) ? [[tx, received.get(tx)!]] : [])));
  }
}

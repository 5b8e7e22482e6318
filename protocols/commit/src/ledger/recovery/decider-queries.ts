/**
 * Finds the outcomes of the transactions that are prepared at one participant, by asking the databases that decide
 * them. The queries run in the background while recovery keeps polling the participant. So a database that hangs, or
 * waits for its standby, delays only its own transactions.
 */

import type { Outcome, TxId } from "../../outcome.ts";
import { outcomeAt } from "../decider.ts";
import { parseTxId } from "../names.ts";
import { orElse, type Task, together } from "../task.ts";
import { type LedgerClock, withDeadline } from "../timers.ts";
import type { RecoveryOptions } from "./options.ts";

type Options = Pick<RecoveryOptions, "participants" | "intervalMs" | "pollMs"> & {
  readonly clock: LedgerClock;
};

export class DeciderQueries {
  /** Databases with a running query. */
  private readonly busy = new Set<string>();
  /** Outcomes that have arrived, but that `outcomes` has not returned yet. */
  private received = new Map<TxId, Outcome>();

  /**
   * Asks the deciding databases for the outcomes of `txs`. It waits at most a quarter of the polling interval, and
   * outcomes that arrive after that are returned by a later call. Transactions past their deadline are aborted unless
   * they have committed.
   */
  *outcomes(options: Options, txs: readonly TxId[]): Task<ReadonlyMap<TxId, Outcome>> {
    const { timers } = options.clock;
    const open = txs.filter((tx) => !this.received.has(tx));
    const deciders = new Set(open.map((tx) => parseTxId(tx)!.decider!));
    const queries = Array.from(deciders, (decider) => this.query(options, decider, open));
    const endMs = timers.now() + options.intervalMs / 4;
    if (queries.length > 0) yield* orElse(withDeadline(timers, endMs, together(queries)), []);
    const { received } = this;
    this.received = new Map();
    return new Map(txs.flatMap((tx) => (received.has(tx) ? [[tx, received.get(tx)!]] : [])));
  }

  private *query(options: Options, decider: string, txs: readonly TxId[]): Task<void> {
    const { clock, participants, pollMs } = options;
    const { timers } = clock;
    if (this.busy.has(decider)) return;
    this.busy.add(decider);
    for (const tx of txs.filter((each) => parseTxId(each)!.decider === decider)) {
      const query = outcomeAt(participants, tx, clock);
      // Ignore errors here: if the deciding database is unreachable, its own poll reports that.
      const outcome = yield* orElse(withDeadline(timers, timers.now() + pollMs, query), undefined);
      if (outcome !== undefined) this.received.set(tx, outcome);
    }
    this.busy.delete(decider);
  }
}

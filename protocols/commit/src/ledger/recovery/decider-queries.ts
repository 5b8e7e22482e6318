/**
 * Finds the outcomes of the transactions that are prepared at one participant, by asking the databases that decide
 * them. The queries run in the background while recovery keeps polling the participant. So a database that hangs, or
 * waits for its standby, delays only its own transactions.
 */

import { messageOf } from "@quorate/kernel";
import type { Outcome, TxId } from "../../outcome.ts";
import { outcomeAt } from "../decider.ts";
import { mayBeForgotten, parseBranchId, parseTxId } from "../names.ts";
import { orElse, type Task, together, wait } from "../task.ts";
import { withDeadline } from "../timers.ts";
import type { RecoveryOptions } from "./options.ts";
import { FORGOTTEN, type UndecidableBranches, unknownDecider } from "./undecidable-branches.ts";

interface Options extends RecoveryOptions {
  /** Whether the branches may have been prepared just now, so that their clients need not have a claim yet. */
  readonly mayBeNew: boolean;
}

/** A branch counts as undecidable if its deciding database still fails this long after the transaction's deadline. */
const OUTAGE_MS = 10_000;

export class DeciderQueries {
  /** Databases with a running query. */
  private readonly busy = new Set<string>();
  /** Outcomes that have arrived, but that `outcomes` has not returned yet. */
  private received = new Map<TxId, Outcome>();
  /** Transactions whose deciding database was not among the participants when we last looked. */
  private readonly withoutDecider = new Set<TxId>();
  private readonly undecidable: UndecidableBranches;

  constructor(undecidable: UndecidableBranches) {
    this.undecidable = undecidable;
  }

  /**
   * Asks the deciding databases for the outcomes of `txs`. It waits at most a quarter of the polling interval, and
   * outcomes that arrive after that are returned by a later call. A transaction that has not committed is aborted if
   * its deadline has passed or its deciding session holds no claim.
   */
  *outcomes(options: Options, txs: readonly TxId[]): Task<ReadonlyMap<TxId, Outcome>> {
    const { timers } = options;
    for (const tx of this.withoutDecider) if (!txs.includes(tx)) this.withoutDecider.delete(tx);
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
    const { timers, pollMs } = options;
    if (this.busy.has(decider)) return;
    this.busy.add(decider);
    for (const tx of txs.filter((each) => parseTxId(each)!.decider === decider)) {
      try {
        yield* withDeadline(timers, timers.now() + pollMs, this.ask(options, decider, tx));
      } catch (error) {
        options.onFailure?.(error, decider);
        // Do not report the branch during a short outage. That needs no operator, and polling the deciding database
        // already reports it as unreachable.
        if (parseTxId(tx)!.deadlineMs + OUTAGE_MS > timers.wallMs()) continue;
        this.undecidable.report(tx, `${decider}, which decides it, cannot be asked: ${messageOf(error)}`);
      }
    }
    this.busy.delete(decider);
  }

  private *ask({ participants, timers, mayBeNew }: Options, name: string, tx: TxId): Task<void> {
    const { ledger, deadlineMs } = parseTxId(tx)!;
    const isLate = deadlineMs < timers.wallMs();
    const decider = yield* wait(participants.get(name, ledger));
    if (decider === undefined) {
      // Another application may share the participant and be about to finish this branch, so wait for one more poll.
      if (isLate || this.withoutDecider.has(tx)) this.undecidable.report(tx, unknownDecider(name));
      return void this.withoutDecider.add(tx);
    }
    // Once the deciding session has ended, the client can no longer commit. Waiting for the deadline would only keep
    // the other branches' locks for longer.
    const isOver = isLate || (!mayBeNew && (yield* wait(decider.isClaimed?.(parseBranchId(tx)!.tx))) === false);
    const outcome = yield* outcomeAt(participants, tx, timers, isOver);
    if (outcome !== undefined) this.received.set(tx, outcome);
    else if (mayBeForgotten(tx, timers.wallMs())) this.undecidable.report(tx, FORGOTTEN);
  }
}

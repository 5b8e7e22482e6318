/**
 * Recovery without a cluster. Every instance of an application runs it, and finishes the prepared branches that a
 * failed instance left behind.
 *
 * The instances need no agreement and keep no state. A prepared branch's name leads to the deciding database, and the
 * marker row there is the outcome. After the deadline, an instance inserts a row that refuses the transaction. The
 * primary key ensures that only one of the two succeeds: that insert or the client's commit. So a wrong clock can abort
 * a transaction early, but cannot break its atomicity.
 */

import type { TxId } from "../../outcome.ts";
import { DATABASE_LEDGERS, parseTxId } from "../names.ts";
import { type Task, wait } from "../task.ts";
import { type LedgerClock, ownClock } from "../timers.ts";
import { DeciderQueries } from "./decider-queries.ts";
import { MARKER_MS, mayNeedOldDecision, type PreparedList } from "./old-decisions.ts";
import type { RecoveryOptions } from "./options.ts";
import { type ParticipantPoller, PollSchedule, type PollScheduleOptions } from "./poll-schedule.ts";
import { settleAll } from "./settle.ts";

export interface DatabaseRecoveryOptions
  extends
    Omit<RecoveryOptions, "coordinator" | "ledgerName">,
    Pick<PollScheduleOptions, "timers" | "onFailure"> {
  /**
   * Whether the application uses this participant in transactions that run without a cluster. Those leave marker rows
   * in its database, and recovery must delete the old ones.
   */
  readonly isUsed: (name: string) => boolean;
}

export class DatabaseRecovery {
  private readonly options: DatabaseRecoveryOptions;
  private readonly schedule: PollSchedule;

  constructor(options: DatabaseRecoveryOptions) {
    this.options = options;
    this.schedule = new PollSchedule({
      ...options,
      newPoller: (name) => new DatabasePoller(name, options),
      maySweep: (name) => options.isUsed(name) && this.maySweep(name),
    });
  }

  /** Whether the first poll of each participant has ended. */
  get hasPolled(): boolean {
    return this.options.participants.names.every((name) => this.schedule.isUp(name) !== undefined);
  }

  /** Starts the polls that are due. The driver calls it several times in each polling interval. */
  tick(): void {
    this.schedule.tick(this.options.participants.names);
  }

  /**
   * Whether the database `decider` may delete the rows that record its old decisions. It must keep them while any
   * participant might still be prepared for one of those transactions.
   */
  protected maySweep(decider: string): boolean {
    return this.schedule.needsNoOldDecision(this.options.participants.names, decider);
  }
}

class DatabasePoller implements ParticipantPoller {
  private listing: PreparedList | undefined;
  private readonly deciders = new DeciderQueries();
  private readonly name: string;
  private readonly options: DatabaseRecoveryOptions;
  private readonly clock: LedgerClock;

  constructor(name: string, options: DatabaseRecoveryOptions) {
    this.name = name;
    this.options = options;
    this.clock = ownClock(options.timers);
  }

  successor(): DatabasePoller {
    return Object.assign(new DatabasePoller(this.name, this.options), this);
  }

  mayNeedOldDecision(decider: string): boolean {
    return mayNeedOldDecision(this.listing, decider, this.clock.nowMs);
  }

  *poll(): Task<void> {
    const { options, clock, listing: earlier } = this;
    const participant = yield* wait(options.participants.get(this.name));
    if (participant === undefined) return;
    const atMs = clock.nowMs;
    const txs = new Set(yield* wait(participant.inDoubt(DATABASE_LEDGERS)));
    this.listing = { txs, atMs };
    // Leave a newly prepared branch to its client, which is probably about to finish it. A branch is handled once a
    // second poll sees it, or once its deadline has passed. The very first poll handles all branches, since it cannot
    // tell which are new.
    const due = [...txs].filter((tx) => {
      const { decider, deadlineMs } = parseTxId(tx)!;
      return decider !== undefined && (earlier?.txs.has(tx) !== false || deadlineMs < atMs);
    });
    const outcomes = yield* this.deciders.outcomes({ ...options, clock }, due);
    const failure = yield* settleAll(options, this.name, participant, outcomes);
    if (failure !== undefined) throw failure;
  }

  *sweep(isSafe: () => boolean): Task<void> {
    const participant = yield* wait(this.options.participants.get(this.name));
    if (participant === undefined) return;
    for (let old: readonly TxId[] | undefined; old?.length !== 0;) {
      old = yield* wait(participant.markers(DATABASE_LEDGERS, MARKER_MS));
      if (!isSafe()) return;
      yield* wait(participant.forget(old, MARKER_MS));
    }
  }
}

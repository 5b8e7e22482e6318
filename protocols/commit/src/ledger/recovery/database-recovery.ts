/**
 * Recovery finishes the prepared branches that a failed instance left behind. Every instance of an application runs it.
 *
 * The instances need no agreement and keep no state. A prepared branch's name leads to the deciding database, and the
 * marker row there is the outcome. Once the deciding session has ended or the deadline has passed, an instance inserts
 * a row that refuses the transaction. The primary key ensures that only one of the two succeeds: that insert or the
 * client's commit. So a wrong clock can abort a transaction early, but cannot break its atomicity.
 */

import type { TxId } from "../../outcome.ts";
import { parseTxId } from "../names.ts";
import { type Task, wait } from "../task.ts";
import { DeciderQueries } from "./decider-queries.ts";
import { MARKER_MS, mayNeedOldDecision, type PreparedList } from "./old-decisions.ts";
import type { RecoveryOptions } from "./options.ts";
import { type ParticipantPoller, PollSchedule } from "./poll-schedule.ts";
import { settleAll } from "./settle.ts";
import { UndecidableBranches } from "./undecidable-branches.ts";

/** What recovery knows about one participant, for monitoring. */
export interface ParticipantHealth {
  /** Whether the last poll has succeeded. It is undefined until the first one ends. */
  readonly isUp: boolean | undefined;
  /** The number of branches that have stayed prepared for longer than a working client needs. */
  readonly inDoubt: number;
  /** A lower bound on how long the oldest in-doubt branch has been prepared, or 0 if no branch is in doubt. */
  readonly oldestInDoubtMs: number;
  /** The number of branches in doubt whose outcome recovery cannot find out. */
  readonly undecidable: number;
}

/** The in-doubt branches at one participant. When a poller is replaced, its successor takes over this record. */
interface InDoubtBranches {
  /** For each branch in doubt, the earliest time at which it is known to have been prepared. */
  sinceMs: ReadonlyMap<TxId, number>;
  readonly undecidable: UndecidableBranches;
}

export class DatabaseRecovery {
  private readonly doubts = new Map<string, InDoubtBranches>();
  private readonly options: RecoveryOptions;
  private readonly schedule: PollSchedule;

  constructor(options: RecoveryOptions) {
    this.options = options;
    this.schedule = new PollSchedule({
      ...options,
      newPoller: (name) => {
        const doubts = { sinceMs: new Map(), undecidable: new UndecidableBranches(name, options.onEvent) };
        this.doubts.set(name, doubts);
        return new DatabasePoller(name, options, doubts);
      },
      maySweep: (name) => options.isUsed(name) && this.maySweep(name),
    });
  }

  /** Whether the first poll of each participant has ended. */
  get hasPolled(): boolean {
    return this.options.participants.names.every((name) => this.schedule.isUp(name) !== undefined);
  }

  /** Describes a participant as of its last successful poll. */
  healthOf(name: string): ParticipantHealth {
    const doubts = this.doubts.get(name);
    const nowMs = this.options.timers.wallMs();
    const times = [...(doubts?.sinceMs.values() ?? [])];
    return {
      isUp: this.schedule.isUp(name),
      inDoubt: times.length,
      oldestInDoubtMs: times.reduce((oldestMs, atMs) => Math.max(oldestMs, nowMs - atMs), 0),
      undecidable: doubts?.undecidable.size ?? 0,
    };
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
  private readonly doubts: InDoubtBranches;
  private readonly deciders: DeciderQueries;
  private readonly name: string;
  private readonly options: RecoveryOptions;

  constructor(name: string, options: RecoveryOptions, doubts: InDoubtBranches) {
    this.doubts = doubts;
    this.deciders = new DeciderQueries(doubts.undecidable);
    this.name = name;
    this.options = options;
  }

  successor(): DatabasePoller {
    return Object.assign(new DatabasePoller(this.name, this.options, this.doubts), this);
  }

  mayNeedOldDecision(decider: string): boolean {
    return mayNeedOldDecision(this.listing, decider, this.options.timers.wallMs());
  }

  *poll(): Task<void> {
    const { options, listing: earlier } = this;
    const participant = yield* wait(options.participants.get(this.name));
    if (participant === undefined) return;
    const atMs = options.timers.wallMs();
    const txs = new Set(yield* wait(participant.inDoubt()));
    this.listing = { txs, atMs };
    this.noteDoubts(this.listing, earlier);
    // Leave a newly prepared branch to its client, which is probably about to finish it. A branch is handled once a
    // second poll sees it, or once its deadline has passed. The very first poll cannot tell which are new, so it
    // finishes all that are decided, and aborts none before its deadline.
    const due = [...txs].filter((tx) => {
      const { decider, deadlineMs } = parseTxId(tx)!;
      return decider !== undefined && (earlier?.txs.has(tx) !== false || deadlineMs < atMs);
    });
    const outcomes = yield* this.deciders.outcomes({ ...options, mayBeNew: earlier === undefined }, due);
    const failure = yield* settleAll(options, this.name, participant, outcomes);
    if (failure !== undefined) throw failure;
  }

  /**
   * Records which branches are in doubt, and since when. A branch is in doubt once two polls have listed it, or once
   * its deadline has passed.
   */
  private noteDoubts({ txs, atMs }: PreparedList, earlier: PreparedList | undefined): void {
    const { doubts } = this;
    const sinceMs = new Map<TxId, number>();
    for (const tx of txs) {
      const seenMs = doubts.sinceMs.get(tx) ?? (earlier?.txs.has(tx) === true ? earlier.atMs : atMs);
      // A branch is always prepared before its deadline. So even an instance that has just started knows that the
      // branch has been waiting at least since then.
      const firstMs = Math.min(seenMs, parseTxId(tx)!.deadlineMs);
      if (firstMs < atMs) sinceMs.set(tx, firstMs);
    }
    doubts.sinceMs = sinceMs;
    doubts.undecidable.retain(txs);
  }

  *sweep(isSafe: () => boolean): Task<void> {
    const participant = yield* wait(this.options.participants.get(this.name));
    if (participant === undefined) return;
    for (let old: readonly TxId[] | undefined; old?.length !== 0;) {
      old = yield* wait(participant.markers(MARKER_MS));
      if (!isSafe()) return;
      yield* wait(participant.forget(old, MARKER_MS));
    }
  }
}

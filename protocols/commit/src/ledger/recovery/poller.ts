/**
 * Polls one participant on behalf of recovery. Unlike in textbook two-phase commit, participants send no
 * acknowledgements. Instead, each poll lists the prepared branches. A decided transaction that is not on the list has
 * ended at that participant, and its marker row shows with which outcome.
 */

import { messageOf } from "@quorate/kernel";
import type { Outcome, TxId } from "../../outcome.ts";
import type { BranchReport } from "../commands.ts";
import { KEYSPACE } from "../ledger.ts";
import { parseTxId } from "../names.ts";
import { committedAt, type Recoverable, type Resource, type Resources } from "../resource.ts";
import { orElse, type Task, together, wait } from "../task.ts";
import { withDeadline } from "../timers.ts";
import { DeciderQueries } from "./decider-queries.ts";
import { endedReports, mayBeContrary, pendingAt } from "./ended-branches.ts";
import { lostCommits } from "./lost-commits.ts";
import { MARKER_MS, mayNeedOldDecision, type PreparedList } from "./old-decisions.ts";
import type { RecoveryOptions } from "./options.ts";
import type { ParticipantPoller } from "./poll-schedule.ts";
import { settleAll } from "./settle.ts";
import { FORGOTTEN, UndecidableBranches } from "./undecidable-branches.ts";

/** Maximum number of branch reports in one command. */
const BATCH = 1000;

export class Poller implements ParticipantPoller {
  /** The latest list of prepared branches, with the ledger time at which it was requested. */
  private listing: PreparedList | undefined;
  /**
   * Transactions that the participant listed as prepared, but that the ledger had not committed. Those from earlier
   * polls stay here until recovery has checked how they ended.
   */
  private undecided: ReadonlySet<TxId> = new Set();
  /**
   * Committed transactions that the last poll could not find at the participant, neither as prepared nor as committed.
   * If the next poll cannot find one either, it is reported as lost (a heuristic outcome).
   */
  private missing: ReadonlySet<TxId> = new Set();
  private readonly undecidable: UndecidableBranches;
  private readonly deciders: DeciderQueries;
  private readonly name: string;
  private readonly options: RecoveryOptions;

  constructor(name: string, options: RecoveryOptions) {
    this.name = name;
    this.options = options;
    this.undecidable = new UndecidableBranches(name, options.onEvent);
    this.deciders = new DeciderQueries(this.undecidable);
  }

  successor(): Poller {
    return Object.assign(new Poller(this.name, this.options), this);
  }

  mayNeedOldDecision(decider: string): boolean {
    return mayNeedOldDecision(this.listing, decider, this.options.coordinator.nowMs);
  }

  /**
   * Runs one poll. It lists the participant's prepared branches, and commits or rolls back those whose outcome is
   * known. It then reports to the ledger how the branches that are no longer prepared have ended.
   */
  *poll(): Task<void> {
    const { coordinator, participants, graceMs } = this.options;
    const { ledger, keyspaces } = coordinator;
    const isLocal = this.name.startsWith(KEYSPACE);
    const opened = isLocal ? undefined : yield* wait(participants.get(this.name));
    const participant = isLocal ? keyspaces.get(this.name.slice(KEYSPACE.length)) : opened;
    if (participant === undefined) return;
    // Only databases and services record their commits in marker rows. Key-value stores (key spaces) do not.
    const marked = ledger.participants.get(this.name)?.type === "keyspace" ? undefined : opened;

    const atMs = coordinator.nowMs;
    const decided = pendingAt(ledger, this.name, atMs - graceMs);
    const listed = new Set(yield* wait(participant.inDoubt(ledger.name)));
    this.listing = { txs: listed, atMs };
    this.undecidable.retain(listed);
    const checkFailure = marked && (yield* this.reportLost(marked, listed));
    // Another node may have recorded a decision that this one has not applied yet.
    if (listed.size > 0 && !(yield* coordinator.refresh())) return;

    const { outcomes, undecided } = yield* this.outcomesOf(listed);
    // Keep the transactions from earlier polls whose ending has not been checked yet. If this poll fails as well, the
    // next one can still check them.
    const earlier = [...this.undecided].filter((tx) => mayBeContrary(ledger, tx, coordinator.nowMs));
    this.undecided = new Set([...earlier, ...undecided]);
    const settleFailure = yield* this.settle(participant, outcomes);
    // If the check for lost commits has failed, stop before confirming new commits. That check starts from the latest
    // confirmed commit, so confirming a newer one would hide earlier losses.
    if (checkFailure !== undefined) throw checkFailure;

    const ended = [...decided, ...this.undecided].filter((tx) => !listed.has(tx));
    if (ended.length > 0) {
      // A key-value store (key space) always follows the decision, because only coordinators can end its branches. So
      // only databases and services are asked what they committed.
      const committed = marked === undefined ? new Set(decided) : yield* committedAt(marked, ended);
      // Check for lost commits again. The database may have failed over between the first check and the query above.
      if (marked !== undefined && committed.size > 0) yield* this.reportLost(marked, new Set());
      if (!(yield* coordinator.refresh())) return;
      yield* this.confirm(marked, ended, committed);
    }
    this.undecided = undecided;
    if (settleFailure !== undefined) throw settleFailure;
  }

  /**
   * Checks whether the participant has lost commits, and reports them to the ledger. If the check fails, the error is
   * usually returned instead of thrown, so that the poll goes on to finish the `prepared` branches. That may be what
   * the check needs: its query can be stuck behind a table lock that waits for one of those branches.
   * @throws if a commit would restore the marker row that the check needs, or if the server may be a lagging replica
   */
  private *reportLost(participant: Resource, prepared: ReadonlySet<TxId>): Task<Error | undefined> {
    const { ledger } = this.options.coordinator;
    try {
      const lost = yield* lostCommits(this.options.coordinator, this.name, participant);
      yield* this.report(lost.map((tx) => ({ tx, participant: this.name, state: "contrary" })));
      return undefined;
    } catch (error) {
      if (prepared.size === 0 || prepared.has(ledger.latestConfirmedAt(this.name) ?? "")) throw error;
      yield* wait(participant.checkPrimary?.());
      return new Error(messageOf(error), { cause: error });
    }
  }

  /**
   * Goes through a participant's prepared transactions. Returns the outcomes that can be applied now, and separately
   * the transactions that the ledger has not committed.
   */
  private *outcomesOf(
    prepared: ReadonlySet<TxId>,
  ): Task<{ outcomes: ReadonlyMap<TxId, Outcome>; undecided: ReadonlySet<TxId> }> {
    const undecided = new Set<TxId>();
    const outcomes = new Map(yield* this.outcomesAtDeciders([...prepared]));
    for (const tx of prepared) {
      const outcome = yield* this.outcome(tx);
      if (this.options.coordinator.ledger.state(tx) !== "committed") undecided.add(tx);
      if (outcome !== undefined) outcomes.set(tx, outcome);
    }
    return { outcomes, undecided };
  }

  /**
   * Some of `txs` are decided by a database instead of the ledger, and this returns their known outcomes. A newly
   * prepared transaction is skipped, because its client may be about to finish it. It is included once a second poll
   * sees it or its deadline passes.
   */
  private outcomesAtDeciders(txs: readonly TxId[]): Task<ReadonlyMap<TxId, Outcome>> {
    const { ledger, nowMs } = this.options.coordinator;
    const due = txs.filter((tx) => {
      const { deadlineMs, decider } = parseTxId(tx)!;
      if (decider === undefined || ledger.state(tx) !== "undecided") return false;
      return this.undecided.has(tx) || deadlineMs < nowMs;
    });
    return this.deciders.outcomes({ ...this.options, clock: this.options.coordinator }, due);
  }

  /** The ledger's outcome to apply to a prepared branch now; undefined if it is too early, or the outcome is unknown. */
  private *outcome(tx: TxId): Task<Outcome | undefined> {
    const { coordinator, graceMs } = this.options;
    const { ledger } = coordinator;
    const state = ledger.state(tx);
    if (state === "forgotten") {
      this.undecidable.report(tx, FORGOTTEN);
      return undefined;
    }
    if (state === "aborted") return state;
    if (state === "committed") {
      // Leave a recent commit to its client, which is probably about to finish the branch.
      const timeMs = ledger.decision(tx)?.timeMs ?? 0;
      return timeMs > coordinator.nowMs - graceMs ? undefined : state;
    }
    const { deadlineMs, decider } = parseTxId(tx)!;
    if (decider !== undefined || deadlineMs > coordinator.nowMs) return undefined;
    const { outcome } = yield* coordinator.abort(tx);
    return outcome === "committed" || outcome === "aborted" ? outcome : undefined;
  }

  /**
   * Commits or rolls back prepared branches with {@link settleAll}. It skips a rollback if another participant has
   * committed the transaction. An error is returned instead of thrown, so that the poll can still confirm the other
   * branches.
   */
  private *settle(participant: Recoverable, outcomes: ReadonlyMap<TxId, Outcome>): Task<Error | undefined> {
    const { coordinator } = this.options;
    const disputed = this.name.startsWith(KEYSPACE) ? new Set() : yield* this.disputed([...outcomes.keys()]);
    const undisputed = [...outcomes].filter(([tx]) => !disputed.has(tx));
    const attemptOf = (tx: TxId): string => coordinator.ledger.decision(tx)?.attempt ?? "";
    return yield* settleAll(this.options, this.name, participant, undisputed, attemptOf);
  }

  /**
   * Returns the transactions that the ledger regards as aborted although another participant has committed them. This
   * happens if the ledger was restored from a backup and lacks later decisions. Rolling them back here would lose part
   * of a committed transaction. So they stay prepared, and are reported for an administrator to resolve.
   */
  private *disputed(txs: readonly TxId[]): Task<ReadonlySet<TxId>> {
    const { coordinator, participants, checkMs } = this.options;
    const { ledger, timers } = coordinator;
    const aborted = txs.filter((tx) => ledger.state(tx) === "aborted");
    const presumed = aborted.filter((tx) => ledger.decision(tx) === undefined);
    const others = presumed.length === 0 ? [] : participants.names.filter((each) => each !== this.name);
    // Limit the wait for the other participants. Otherwise one that is unreachable would delay the rollback, and this
    // participant would keep holding its locks.
    const endMs = timers.now() + checkMs;
    const answers = yield* together(
      others.map((each) => orElse(withDeadline(timers, endMs, contraryAt(participants, each, presumed)), [])),
    );
    const reports = answers.flat();
    yield* this.report(reports);
    return new Set([...reports.map(({ tx }) => tx), ...aborted.filter((tx) => ledger.unfinished.has(tx))]);
  }

  /**
   * Reports the outcomes of the `ended` branches to the ledger.
   * @throws if a commit is missing on a server that may be a replica
   */
  private *confirm(marked: Resource | undefined, ended: readonly TxId[], committed: ReadonlySet<TxId>): Task<void> {
    const { ledger } = this.options.coordinator;
    const reports = endedReports(ledger, this.name, ended, committed, this.missing);
    const missing = new Set(ended.filter((tx) => !committed.has(tx)));
    const isLost = ({ tx, state }: BranchReport) => state === "contrary" && missing.has(tx);
    if (reports.some(isLost)) yield* wait(marked?.checkPrimary?.());
    yield* this.report(reports);
    this.missing = missing;
  }

  /**
   * Sends branch reports to the ledger in batches.
   * @throws if a heuristic outcome may not have been recorded, because later steps could remove its evidence
   */
  private *report(reports: readonly BranchReport[]): Task<void> {
    const { coordinator, onEvent } = this.options;
    for (let start = 0; start < reports.length; start += BATCH) {
      const branches = reports.slice(start, start + BATCH);
      const { type } = yield* coordinator.execute({ type: "report", branches });
      for (const { participant, tx, state } of branches) {
        if (state !== "contrary") continue;
        if (type === "unanswered") throw new Error(`${tx} has a heuristic outcome, and the ledger does not answer`);
        onEvent({ type: "heuristic", participant, tx });
      }
    }
  }

  /**
   * Deletes the old marker rows that commits have left at the participant, until `isSafe` returns false. A row of an
   * aborted transaction means that an administrator committed it here. That is reported to the ledger before the row is
   * deleted.
   */
  *sweep(isSafe: () => boolean): Task<void> {
    const { coordinator, participants } = this.options;
    const { ledger } = coordinator;
    const participant = yield* wait(participants.get(this.name));
    if (participant === undefined) return;
    for (let finished: readonly TxId[] | undefined; finished?.length !== 0;) {
      const old = yield* wait(participant.markers(ledger.name, MARKER_MS));
      const contrary = new Set(old.filter((tx) => ledger.state(tx) === "aborted"));
      yield* this.report([...contrary].map((tx) => ({ tx, participant: this.name, state: "contrary" })));
      // Delete the rows of finished transactions. Also delete those of transactions that committed here despite an
      // abort (`contrary`), because the report above has recorded that in the ledger.
      finished = old.filter((tx) => contrary.has(tx) || !ledger.unfinished.has(tx));
      if (!isSafe()) return;
      yield* wait(participant.forget(finished, MARKER_MS));
    }
  }
}

/**
 * Checks whether the participant has committed any of the `aborted` transactions. For each that it has, returns a
 * report that it went against the decision (`contrary`).
 */
function* contraryAt(
  participants: Resources,
  participant: string,
  aborted: readonly TxId[],
): Task<readonly BranchReport[]> {
  const other = yield* wait(participants.get(participant));
  const committed = other === undefined ? [] : yield* committedAt(other, aborted);
  return Array.from(committed, (tx) => ({ tx, participant, state: "contrary" }));
}

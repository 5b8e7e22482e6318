/**
 * Polls one participant on behalf of recovery. Unlike in textbook two-phase commit, participants send no
 * acknowledgements. Instead, each poll lists the prepared branches. A decided transaction that is not on the list has
 * ended at that participant, and its marker row shows with which outcome.
 */

import type { Outcome, TxId } from "../../outcome.ts";
import type { BranchReport } from "../commands.ts";
import { KEYSPACE } from "../ledger.ts";
import { parseTxId } from "../names.ts";
import { committedAt, type Recoverable, type Resource, type Resources } from "../resource.ts";
import { messageOf, orElse, type Task, together, wait } from "../task.ts";
import { withDeadline } from "../timers.ts";
import { DeciderQueries } from "./decider-queries.ts";
import { endedReports, mayBeContrary, pendingAt } from "./ended-branches.ts";
import { lostCommits } from "./lost-commits.ts";
import { MARKER_MS, mayNeedOldDecision, type PreparedList } from "./old-decisions.ts";
import type { RecoveryOptions } from "./options.ts";
import type { ParticipantPoller } from "./poll-schedule.ts";
import { settleAll } from "./settle.ts";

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
   * Committed transactions of which the last poll found no trace at the participant: no prepared branch, and no marker
   * row that records a commit. If the next poll finds none either, the branch is reported as a heuristic outcome.
   */
  private missing: ReadonlySet<TxId> = new Set();
  private readonly deciders = new DeciderQueries();
  private readonly name: string;
  private readonly options: RecoveryOptions;

  constructor(name: string, options: RecoveryOptions) {
    this.name = name;
    this.options = options;
  }

  successor(): Poller {
    return Object.assign(new Poller(this.name, this.options), this);
  }

  mayNeedOldDecision(decider: string): boolean {
    return mayNeedOldDecision(this.listing, decider, this.options.coordinator.nowMs);
  }

  /** Lists the prepared branches, ends those with a known outcome, and confirms those that have ended. */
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
    const checkFailure = marked && (yield* this.reportLost(marked, listed));
    // Another node may have recorded a decision that this one has not applied yet.
    if (listed.size > 0 && !(yield* coordinator.refresh())) return;

    const { outcomes, undecided } = yield* this.outcomesOf(listed);
    // Carry over the transactions that earlier polls have not checked yet. If this poll fails too, the next one then
    // still has them.
    const earlier = [...this.undecided].filter((tx) =>
      mayBeContrary(ledger, tx, coordinator.nowMs),
    );
    this.undecided = new Set([...earlier, ...undecided]);
    const settleFailure = yield* this.settle(participant, outcomes);
    // If the check for lost commits failed, confirm nothing: a newly confirmed commit would hide earlier losses from
    // the next check.
    if (checkFailure !== undefined) throw checkFailure;

    const ended = [...decided, ...this.undecided].filter((tx) => !listed.has(tx));
    if (ended.length > 0) {
      // A key-value store (key space) needs no check of how its branches ended. Only coordinators end them, and always
      // as decided.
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
   * returned instead of thrown, so that the poll still finishes the `prepared` branches. Finishing them may unblock the
   * check, whose query can be queued behind a table lock that waits for one of them.
   * @throws if a commit would restore the marker row that the check needs, or if the server may be a lagging replica
   */
  private *reportLost(participant: Resource, prepared: ReadonlySet<TxId>): Task<Error | undefined> {
    const { ledger } = this.options.coordinator;
    try {
      const lost = yield* lostCommits(this.options.coordinator, this.name, participant);
      yield* this.report(lost.map((tx) => ({ tx, participant: this.name, state: "contrary" })));
      return undefined;
    } catch (error) {
      if (prepared.size === 0 || prepared.has(ledger.latestConfirmedAt(this.name) ?? ""))
        throw error;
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
   * Returns the known outcomes of those `txs` that a database decides, rather than the ledger. A transaction is skipped
   * until a second poll sees it or its deadline passes, because its client may be about to finish it.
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
    if (state === "forgotten") return undefined;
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
  private *settle(
    participant: Recoverable,
    outcomes: ReadonlyMap<TxId, Outcome>,
  ): Task<Error | undefined> {
    const { coordinator } = this.options;
    const disputed = this.name.startsWith(KEYSPACE)
      ? new Set()
      : yield* this.disputed([...outcomes.keys()]);
    const undisputed = [...outcomes].filter(([tx]) => !disputed.has(tx));
    const attemptOf = (tx: TxId): string => coordinator.ledger.decision(tx)?.attempt ?? "";
    return yield* settleAll(this.options, this.name, participant, undisputed, attemptOf);
  }

  /**
   * Returns the transactions that the ledger regards as aborted although another participant has committed them. That
   * happens when the ledger was restored from a backup and lacks later decisions. They are reported as heuristic
   * outcomes, and their prepared branches are left to an administrator, because a rollback would lose the rest of a
   * committed transaction.
   */
  private *disputed(txs: readonly TxId[]): Task<ReadonlySet<TxId>> {
    const { coordinator, participants, checkMs } = this.options;
    const { ledger, timers } = coordinator;
    const aborted = txs.filter((tx) => ledger.state(tx) === "aborted");
    const presumed = aborted.filter((tx) => ledger.decision(tx) === undefined);
    const others =
      presumed.length === 0 ? [] : participants.names.filter((each) => each !== this.name);
    // Limit the wait, so that an unreachable participant does not keep the others' locks held.
    const endMs = timers.now() + checkMs;
    const answers = yield* together(
      others.map((each) =>
        orElse(withDeadline(timers, endMs, contraryAt(participants, each, presumed)), []),
      ),
    );
    const reports = answers.flat();
    yield* this.report(reports);
    return new Set([
      ...reports.map(({ tx }) => tx),
      ...aborted.filter((tx) => ledger.unfinished.has(tx)),
    ]);
  }

  /**
   * Reports the outcomes of the `ended` branches to the ledger.
   * @throws if a commit is missing on a server that may be a replica
   */
  private *confirm(
    marked: Resource | undefined,
    ended: readonly TxId[],
    committed: ReadonlySet<TxId>,
  ): Task<void> {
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
        if (type === "unanswered")
          throw new Error(`${tx} has a heuristic outcome, and the ledger does not answer`);
        onEvent({ type: "heuristic", participant, tx });
      }
    }
  }

  /**
   * Deletes the old marker rows that committed branches have left, until `isSafe` returns false. If a row belongs to an
   * aborted transaction, an administrator must have committed that branch, and this is reported first.
   */
  *sweep(isSafe: () => boolean): Task<void> {
    const { coordinator, participants } = this.options;
    const { ledger } = coordinator;
    const participant = yield* wait(participants.get(this.name));
    if (participant === undefined) return;
    for (let finished: readonly TxId[] | undefined; finished?.length !== 0;) {
      const old = yield* wait(participant.markers(ledger.name, MARKER_MS));
      const contrary = new Set(old.filter((tx) => ledger.state(tx) === "aborted"));
      yield* this.report(
        [...contrary].map((tx) => ({ tx, participant: this.name, state: "contrary" })),
      );
      // A branch that committed against the decision (`contrary`) no longer needs its row as evidence, because the
      // ledger has now recorded it.
      finished = old.filter((tx) => contrary.has(tx) || !ledger.unfinished.has(tx));
      if (!isSafe()) return;
      yield* wait(participant.forget(finished, MARKER_MS));
    }
  }
}

/**
 * Checks whether the participant has committed any of the `aborted` transactions. Returns a heuristic outcome (a
 * `contrary` report) for each.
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

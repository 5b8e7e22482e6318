/**
 * Recovery: ends the prepared branches of clients that have failed. It runs on the leader of the ledger's group. During
 * a change of leader two nodes may run it at once, which is safe, since all its requests are idempotent.
 *
 * Participants send no acknowledgements. Instead, recovery polls each one for its prepared branches: a decided
 * transaction that is not among them has ended there, and its marker row shows with which outcome.
 */

import { randomInt } from "node:crypto";

import type { Outcome, TxId } from "@quorate/commit";

import type { BranchReport } from "../ledger/commands.ts";
import { KEYSPACE } from "../ledger/ledger.ts";
import { STEP_MS } from "../ledger/retained-keys.ts";
import {
  committedAt,
  messageOf,
  type Participant,
  type Recoverable,
} from "../participants/participant.ts";
import { isTemporary } from "../participants/temporary.ts";
import { TimeLimit, within } from "../time.ts";
import { mayBeForgotten, parseTxId } from "../tx-id.ts";
import type { Coordinator } from "./coordinator.ts";
import { DeciderQueries } from "./decider-queries.ts";
import { endedReports, mayBeContrary, pendingAt } from "./ended-branches.ts";
import { lostCommits } from "./lost-commits.ts";
import type { Participants } from "../participants/participants.ts";

export interface RecoveryOptions {
  readonly coordinator: Coordinator;
  readonly participants: Participants;
  readonly onEvent: (event: RecoveryEvent) => void;
  /** Polling interval for each participant. */
  readonly intervalMs: number;
  /** Time for clients to end the branches of a decided transaction themselves. */
  readonly graceMs: number;
  /** Interval between removals of old marker rows. Default: a minute. */
  readonly sweepMs?: number;
}

export type RecoveryEvent =
  | {
      readonly type: "settled";
      readonly participant: string;
      readonly tx: TxId;
      readonly outcome: Outcome;
    }
  | { readonly type: "heuristic"; readonly participant: string; readonly tx: TxId }
  | { readonly type: "unreachable"; readonly participant: string; readonly reason: string }
  | { readonly type: "reachable"; readonly participant: string }
  | { readonly type: "ahead"; readonly aheadMs: number };

/** Maximum number of branch reports in one command. */
const BATCH = 1000;
const LONGEST_INTERVAL_MS = 30_000;
/** A participant that does not answer for this time is polled again on another connection. */
const POLL_MS = 30_000;
/** Time for the other participants to show their marker rows before a rollback. */
const CHECK_MS = 2000;
/** Marker rows are kept for a day. */
const MARKER_MS = 86_400_000;
const SWEEP_MS = 60_000;
/** The clocks of the nodes may differ by this much. */
const SKEW_MS = 1000;

/** The state of a participant between two polls. */
interface PollState {
  /** Time of the next poll, by `performance.now`. */
  dueMs: number;
  failures: number;
  /** Whether the last poll has succeeded; undefined until the first one ends. */
  isUp: boolean | undefined;
  busy: boolean;
  sweptMs: number;
  /**
   * Transactions that were prepared there at the last listing, and that the ledger had not committed. Also those of
   * earlier listings that need a check of their marker row.
   */
  undecided: ReadonlySet<TxId>;
  /**
   * Committed transactions with neither a prepared branch nor a marker row there. If the next poll finds neither, the
   * outcome was heuristic.
   */
  missing: ReadonlySet<TxId>;
  readonly deciders: DeciderQueries;
}

export class Recovery {
  /** The last error of each unreachable participant, by its name. */
  readonly problems: Map<string, string> = new Map();
  private readonly options: RecoveryOptions;
  private readonly polls = new Map<string, PollState>();
  private readonly timer: NodeJS.Timeout;
  /** Whether the time of the ledger was ahead of this node's clock at the last check. */
  private isAhead = false;
  /** Earliest time of the next command that only records the time, by `performance.now`. */
  private recordMs = 0;

  constructor(options: RecoveryOptions) {
    this.options = options;
    this.timer = setInterval(() => this.tick(), options.intervalMs / 4);
    this.timer.unref();
  }

  /** Whether the last poll of a participant has succeeded. Undefined on followers, and until the first poll ends. */
  isUp(name: string): boolean | undefined {
    return this.polls.get(name)?.isUp;
  }

  close(): void {
    clearInterval(this.timer);
  }

  private tick(): void {
    const { coordinator, participants } = this.options;
    if (!coordinator.isLeader) {
      this.problems.clear();
      return this.polls.clear();
    }
    if (coordinator.ledger.name === "") return this.nameLedger();
    this.recordTime();
    const keyspaces = Array.from(coordinator.keyspaces.keys(), (name) => KEYSPACE + name);
    const names = [...participants.names, ...keyspaces];
    // The error of an unregistered participant would prevent the removal of marker rows.
    for (const byName of [this.problems, this.polls]) {
      for (const name of byName.keys()) if (!names.includes(name)) byName.delete(name);
    }
    for (const name of names) {
      const poll = this.polls.get(name) ?? newPollState();
      this.polls.set(name, poll);
      if (!poll.busy && poll.dueMs <= performance.now()) void this.tryPoll(name, poll);
    }
  }

  /** Gives the ledger of a new cluster a random name. If several nodes do so, the first name is kept. */
  private nameLedger(): void {
    const ledger = randomInt(36 ** 8).toString(36);
    void this.options.coordinator.execute({ type: "nameLedger", ledger });
  }

  /**
   * While the time of the ledger is ahead of the clocks, other nodes and restarted ones continue it from the last
   * command. Empty reports keep that command recent. They also let the keys of an idle ledger expire, since a long time
   * without commands would count as a step of a clock.
   */
  private recordTime(): void {
    const { coordinator, intervalMs, onEvent } = this.options;
    const aheadMs = coordinator.nowMs - Date.now();
    // The lower limit for the end avoids repeated warnings.
    const isAhead = aheadMs > (this.isAhead ? SKEW_MS / 2 : SKEW_MS);
    if (isAhead && !this.isAhead) onEvent({ type: "ahead", aheadMs });
    this.isAhead = isAhead;
    const { ledger, nowMs } = coordinator;
    const isIdle = ledger.hasKeys && nowMs - ledger.timeMs > STEP_MS / 2;
    if (!(isAhead || isIdle) || performance.now() < this.recordMs) return;
    this.recordMs = performance.now() + intervalMs;
    void coordinator.execute({ type: "report", branches: [] });
  }

  private async tryPoll(name: string, poll: PollState): Promise<void> {
    const { intervalMs, onEvent } = this.options;
    poll.busy = true;
    let next = poll;
    try {
      await within(performance.now() + POLL_MS, this.pollOnce(name, poll));
      if (poll.failures > 0) onEvent({ type: "reachable", participant: name });
      poll.failures = 0;
      this.problems.delete(name);
    } catch (error) {
      const isLate = error instanceof TimeLimit;
      // The late poll may still change its own state.
      if (isLate) this.polls.set(name, (next = { ...poll }));
      const reason = isLate ? `${name} does not answer` : messageOf(error);
      if (next.failures++ === 0) onEvent({ type: "unreachable", participant: name, reason });
      this.problems.set(name, reason);
    }
    next.busy = false;
    next.isUp = next.failures === 0;
    const delayMs = Math.min(LONGEST_INTERVAL_MS, intervalMs * 2 ** Math.min(next.failures, 10));
    next.dueMs = performance.now() + delayMs;
  }

  /** Lists the prepared branches, ends those with a known outcome, and confirms those that have ended. */
  private async pollOnce(name: string, poll: PollState): Promise<void> {
    const { coordinator, participants, graceMs } = this.options;
    const { ledger, keyspaces } = coordinator;
    const isLocal = name.startsWith(KEYSPACE);
    const opened = isLocal ? undefined : await participants.get(name);
    const participant = isLocal ? keyspaces.get(name.slice(KEYSPACE.length)) : opened;
    if (participant === undefined) return;
    // Key spaces have no marker rows.
    const marked = opened?.type === "keyspace" ? undefined : opened;

    const decided = pendingAt(ledger, name, coordinator.nowMs - graceMs);
    const listed = new Set(await participant.inDoubt(ledger.name));
    const checkFailure = marked && (await this.reportLost(name, marked, listed));
    // Another node may have recorded a decision that this one has not applied yet.
    if (listed.size > 0 && !(await coordinator.refresh())) return;

    const { outcomes, undecided } = await this.outcomesOf(listed, poll);
    // If this poll fails, the next one needs the transactions of both.
    const earlier = [...poll.undecided].filter((tx) =>
      mayBeContrary(ledger, tx, coordinator.nowMs),
    );
    poll.undecided = new Set([...earlier, ...undecided]);
    const settleFailure = await this.settle(name, participant, outcomes);
    // A confirmed commit would hide earlier losses from the next check.
    if (checkFailure !== undefined) throw checkFailure;

    const ended = [...decided, ...poll.undecided].filter((tx) => !listed.has(tx));
    if (ended.length > 0) {
      // Only coordinators end branches in key spaces, always as decided.
      const committed = marked === undefined ? new Set(decided) : await committedAt(marked, ended);
      if (!(await coordinator.refresh())) return;
      await this.confirm(name, marked, ended, committed, poll);
    }
    poll.undecided = undecided;
    if (settleFailure !== undefined) throw settleFailure;
    if (marked !== undefined) await this.sweep(name, marked, poll);
  }

  /**
   * Reports lost commits. If the check fails, returns the error, so that the poll still ends the `prepared` branches:
   * the read of marker rows may have queued behind a table lock that waits for one of them.
   *
   * @throws if a commit would restore the marker row that the check needs, or if the server may be a lagging replica
   */
  private async reportLost(
    name: string,
    participant: Participant,
    prepared: ReadonlySet<TxId>,
  ): Promise<Error | undefined> {
    const { ledger } = this.options.coordinator;
    try {
      const lost = await lostCommits(this.options.coordinator, name, participant);
      await this.report(lost.map((tx) => ({ tx, participant: name, state: "contrary" })));
      return undefined;
    } catch (error) {
      if (prepared.size === 0 || prepared.has(ledger.latestConfirmedAt(name) ?? "")) throw error;
      await participant.checkPrimary?.();
      return new Error(messageOf(error), { cause: error });
    }
  }

  /** The outcomes to apply to prepared branches now, and those of the transactions that the ledger has not committed. */
  private async outcomesOf(
    prepared: ReadonlySet<TxId>,
    poll: PollState,
  ): Promise<{ outcomes: ReadonlyMap<TxId, Outcome>; undecided: ReadonlySet<TxId> }> {
    const undecided = new Set<TxId>();
    const outcomes = new Map(await this.outcomesAtDeciders([...prepared], poll));
    for (const tx of prepared) {
      const outcome = await this.outcome(tx);
      if (this.options.coordinator.ledger.state(tx) !== "committed") undecided.add(tx);
      if (outcome !== undefined) outcomes.set(tx, outcome);
    }
    return { outcomes, undecided };
  }

  /** Known outcomes of those of `txs` that a database decides. Until the second poll the client may be about to end them. */
  private outcomesAtDeciders(
    txs: readonly TxId[],
    poll: PollState,
  ): Promise<ReadonlyMap<TxId, Outcome>> {
    const { coordinator, participants, intervalMs } = this.options;
    const { ledger, nowMs } = coordinator;
    const due = txs.filter((tx) => {
      const { deadlineMs, decider } = parseTxId(tx)!;
      if (decider === undefined || ledger.state(tx) !== "undecided") return false;
      return poll.undecided.has(tx) || deadlineMs < nowMs;
    });
    return poll.deciders.outcomes(participants, due, coordinator, intervalMs / 4);
  }

  /** The ledger's outcome to apply to a prepared branch now; undefined if it is too early, or the outcome is unknown. */
  private async outcome(tx: TxId): Promise<Outcome | undefined> {
    const { coordinator, graceMs } = this.options;
    const { ledger } = coordinator;
    const state = ledger.state(tx);
    if (state === "forgotten") return undefined;
    if (state === "aborted") return state;
    if (state === "committed") {
      // The client may be about to end it.
      const timeMs = ledger.decision(tx)?.timeMs ?? 0;
      return timeMs > coordinator.nowMs - graceMs ? undefined : state;
    }
    const { deadlineMs, decider } = parseTxId(tx)!;
    if (decider !== undefined || deadlineMs > coordinator.nowMs) return undefined;
    const { outcome } = await coordinator.abort(tx);
    return outcome === "committed" || outcome === "aborted" ? outcome : undefined;
  }

  /**
   * Ends the branches that are not disputed. Returns the first error of a branch, so that the poll still confirms others.
   * @throws a temporary error: without a connection no branch can end
   */
  private async settle(
    name: string,
    participant: Recoverable,
    outcomes: ReadonlyMap<TxId, Outcome>,
  ): Promise<Error | undefined> {
    const { coordinator, onEvent } = this.options;
    const disputed = name.startsWith(KEYSPACE)
      ? new Set()
      : await this.disputed(name, [...outcomes.keys()]);
    let failure: Error | undefined;
    for (const [tx, outcome] of outcomes) {
      if (disputed.has(tx)) continue;
      try {
        await participant.settle(tx, outcome, coordinator.ledger.decision(tx)?.attempt ?? "");
      } catch (error) {
        if (isTemporary(error)) throw error;
        failure ??= new Error(`${tx}: ${messageOf(error)}`, { cause: error });
        continue;
      }
      onEvent({ type: "settled", participant: name, tx, outcome });
    }
    return failure;
  }

  /**
   * Those of `txs` that the ledger regards as aborted, although another participant has committed them: a ledger that
   * was restored from a backup lacks later decisions. Reports them as heuristic outcomes. Their prepared branches are
   * left to an administrator, since a rollback would lose the rest of a committed transaction.
   */
  private async disputed(name: string, txs: readonly TxId[]): Promise<ReadonlySet<TxId>> {
    const { coordinator, participants } = this.options;
    const { ledger } = coordinator;
    const aborted = txs.filter((tx) => ledger.state(tx) === "aborted");
    const presumed = aborted.filter((tx) => ledger.decision(tx) === undefined);
    const check = async (participant: string): Promise<readonly BranchReport[]> => {
      const other = await participants.get(participant);
      const committed = other === undefined ? [] : await committedAt(other, presumed);
      return Array.from(committed, (tx) => ({ tx, participant, state: "contrary" }));
    };
    const others = presumed.length === 0 ? [] : participants.names.filter((each) => each !== name);
    // An unreachable participant must not keep the locks of the others.
    const endMs = performance.now() + CHECK_MS;
    const answers = await Promise.all(
      others.map((each) => within(endMs, check(each)).catch(() => [])),
    );
    const reports = answers.flat();
    await this.report(reports);
    return new Set([
      ...reports.map(({ tx }) => tx),
      ...aborted.filter((tx) => ledger.unfinished.has(tx)),
    ]);
  }

  /** Reports the outcomes of the `ended` branches. @throws if a commit is missing on a server that may be a replica */
  private async confirm(
    name: string,
    marked: Participant | undefined,
    ended: readonly TxId[],
    committed: ReadonlySet<TxId>,
    poll: PollState,
  ): Promise<void> {
    const { ledger } = this.options.coordinator;
    const reports = endedReports(ledger, name, ended, committed, poll.missing);
    const missing = new Set(ended.filter((tx) => !committed.has(tx)));
    const isLost = ({ tx, state }: BranchReport) => state === "contrary" && missing.has(tx);
    if (reports.some(isLost)) await marked?.checkPrimary?.();
    await this.report(reports);
    poll.missing = missing;
  }

  private async report(reports: readonly BranchReport[]): Promise<void> {
    const { coordinator, onEvent } = this.options;
    for (let start = 0; start < reports.length; start += BATCH) {
      const branches = reports.slice(start, start + BATCH);
      await coordinator.execute({ type: "report", branches });
      for (const { participant, tx, state } of branches) {
        if (state === "contrary") onEvent({ type: "heuristic", participant, tx });
      }
    }
  }

  /** Removes old marker rows. A row of an aborted transaction means that an administrator committed the branch. */
  private async sweep(name: string, participant: Participant, poll: PollState): Promise<void> {
    const { coordinator, sweepMs = SWEEP_MS } = this.options;
    if (performance.now() < poll.sweptMs + sweepMs) return;
    // Unreachable participants may still need decisions that are recorded in these rows.
    if (this.problems.size > 0 || this.hasNeededDecision(name)) return;
    poll.sweptMs = performance.now();
    const { ledger } = coordinator;
    for (let finished: readonly TxId[] | undefined; finished?.length !== 0;) {
      const old = await participant.markers(ledger.name, MARKER_MS);
      const contrary = new Set(old.filter((tx) => ledger.state(tx) === "aborted"));
      await this.report([...contrary].map((tx) => ({ tx, participant: name, state: "contrary" })));
      // The ledger has a record of the contrary ones now.
      finished = old.filter((tx) => contrary.has(tx) || !ledger.unfinished.has(tx));
      await participant.forget(finished, MARKER_MS);
    }
  }

  /** Whether a prepared branch needs a decision of the database that is old enough for removal. Its query may be running. */
  private hasNeededDecision(decider: string): boolean {
    return this.options.participants.names
      .flatMap((name) => [...(this.polls.get(name)?.undecided ?? [])])
      .some(
        (tx) =>
          parseTxId(tx)!.decider === decider && mayBeForgotten(tx, this.options.coordinator.nowMs),
      );
  }
}

function newPollState(): PollState {
  return {
    dueMs: 0,
    failures: 0,
    isUp: undefined,
    busy: false,
    // A new leader polls all participants before it removes rows.
    sweptMs: performance.now(),
    undecided: new Set(),
    missing: new Set(),
    deciders: new DeciderQueries(),
  };
}

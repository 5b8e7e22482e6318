/**
 * The coordinator of two-phase commit as a replicated state machine: a crash of one node blocks no transaction.
 *
 * It follows presumed abort (Mohan, Lindsay & Obermarck 1986, §3): the commit is recorded and remembered until every
 * branch has ended (commit-C2, commit-C4 in docs/internals/protocols/commit.md), and a transaction without a record was aborted
 * (commit-C3). Since clients prepare the branches themselves, a late client must not commit what recovery has taken for
 * aborted: a commit is refused after the deadline in the transaction's name, and an abort before that is recorded. So
 * all nodes always return the same outcome of a transaction.
 */

import {
  type Applied,
  RowSnapshotSink,
  RowSnapshotSource,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
} from "@quorate/consensus";
import {
  BoundedMap,
  type Codec,
  checksumOf,
  decode,
  decodes,
  encode,
  list,
  MalformedInput,
  unreachable,
} from "@quorate/kernel";

import type { TxId } from "../outcome.ts";
import {
  type AbortReason,
  type BranchReport,
  commandCodec,
  type LedgerCommand,
  type LedgerResult,
  resultCodec,
  type TxState,
} from "./commands.ts";
import { MAX_TIMEOUT_MS, parseTxId } from "./names.ts";
import {
  type Decision,
  decisionCodec,
  isConfirmedAt,
  isFinished,
  type Registration,
  registrationCodec,
} from "./records.ts";
import { REMEMBERED_MS, RetainedKeys } from "./retained-keys.ts";
import { LedgerReader, LedgerRows, type LedgerSnapshot } from "./snapshot.ts";

/** Maximum number of finished decisions and retained keys together. */
const REMEMBERED = 1_000_000;
/** Number of decisions that {@link sweep} examines after each command. */
const SWEPT = 4;
/** Number of confirmed commits that are checked after a loss. The ledger keeps each lost one until it is acknowledged. */
const CHECKED = 10_000;
/** Number of different lists of branches that decisions can share. */
const SHARED_LISTS = 1000;

const DONE: LedgerResult = { type: "done" };

export class Ledger implements StateMachine<LedgerResult> {
  readonly results: Codec<LedgerResult> = resultCodec;
  /** "" in a new cluster, until the first leader chooses a name. */
  name = "";
  readonly participants: Map<string, Registration> = new Map();
  /** Decisions with pending branches, or with heuristic outcomes that no administrator has acknowledged. */
  readonly unfinished: Map<TxId, Decision> = new Map();
  /** In the order in which they were finished. */
  private readonly finished: Map<TxId, Decision> = new Map();
  /** The first of {@link finished}, and an iterator behind it. A new iterator would pass all deleted entries each time. */
  private oldest: Decision | undefined;
  private younger: Iterator<Decision, undefined> | undefined;
  /** Committed transactions by idempotency key. */
  private readonly keys: Map<string, TxId> = new Map();
  private retained = new RetainedKeys();
  /** For each participant, a superset of {@link confirmedAt}, of at most twice its limit. Not a part of snapshots. */
  private readonly confirmed: Map<string, Set<TxId>> = new Map();
  /** For each participant, the latest decision that it has ever confirmed. Not a part of snapshots. */
  private readonly latest: Map<string, Pick<Decision, "tx" | "timeMs">> = new Map();
  private readonly branchLists = new BoundedMap<string, Decision["branches"]>(SHARED_LISTS);
  /** The latest deadline of a decision that was dropped. */
  private forgottenMs = 0;
  /** The sum of the checksums of all decisions, modulo 2^32. */
  private checksum = 0;
  /** The time of the last command. It never decreases, even if a clock was ahead once. */
  timeMs = 0;

  versionOf(command: Uint8Array): number | undefined {
    return decodes(commandCodec, command) ? 1 : undefined;
  }

  apply(command: Uint8Array, { timeMs }: Pick<Applied, "timeMs">): LedgerResult {
    this.retained.advance(this.timeMs, timeMs);
    this.timeMs = timeMs;
    this.sweep();
    this.retained.trim(REMEMBERED - this.finished.size);
    try {
      return this.execute(decode(commandCodec, command));
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      return { type: "refused", reason: "the command is malformed" };
    }
  }

  decision(tx: TxId): Decision | undefined {
    return this.unfinished.get(tx) ?? this.finished.get(tx);
  }

  /** Whether any idempotency key is stored. */
  get hasKeys(): boolean {
    return this.keys.size + this.retained.size > 0;
  }

  /** The transaction that has committed with an idempotency key. */
  committedWith(key: string): TxId | undefined {
    return this.keys.get(key) ?? this.retained.get(key);
  }

  /** The latest transactions with a confirmed commit at a database or service, in the order of their decisions. */
  confirmedAt(name: string): readonly TxId[] {
    return Array.from(this.confirmed.get(name) ?? [], (tx) => this.decision(tx))
      .filter((decision) => decision !== undefined)
      .filter((decision) => isConfirmedAt(decision, name))
      .toSorted((a, b) => a.timeMs - b.timeMs)
      .slice(-CHECKED)
      .map(({ tx }) => tx);
  }

  /** The last of {@link confirmedAt}, in constant time unless the participant has lost its latest commit. */
  latestConfirmedAt(name: string): TxId | undefined {
    const decision = this.decision(this.latest.get(name)?.tx ?? "");
    if (decision === undefined) return undefined;
    return isConfirmedAt(decision, name) ? decision.tx : this.confirmedAt(name).at(-1);
  }

  state(tx: TxId): TxState {
    const decision = this.decision(tx);
    if (decision !== undefined) return decision.outcome;
    const { deadlineMs = 0, decider } = parseTxId(tx) ?? {};
    if (decider !== undefined) return "undecided";
    if (deadlineMs <= this.forgottenMs) return "forgotten";
    return deadlineMs < this.timeMs ? "aborted" : "undecided";
  }

  snapshot(): SnapshotSource {
    const { name, participants, unfinished, finished, forgottenMs, timeMs } = this;
    const decisions = [...finished.values(), ...unfinished.values()];
    const { untilMs: retainedUntilMs } = this.retained;
    const header = {
      name,
      forgottenMs,
      timeMs,
      retainedUntilMs,
      participants: [...participants.values()],
    };
    const retained = this.retained.list();
    return new RowSnapshotSource(new LedgerRows({ header, decisions, retained }));
  }

  receive(): SnapshotSink {
    return new RowSnapshotSink(new LedgerReader());
  }

  install(state: SnapshotSink): void {
    // `receive` created it.
    const { header, decisions, retained }: LedgerSnapshot = (state as RowSnapshotSink<LedgerReader>)
      .rows;
    for (const map of [this.participants, this.unfinished, this.finished, this.keys]) map.clear();
    this.confirmed.clear();
    this.latest.clear();
    this.oldest = undefined;
    this.checksum = 0;
    this.name = header.name;
    this.forgottenMs = header.forgottenMs;
    this.timeMs = header.timeMs;
    this.retained = new RetainedKeys(header.retainedUntilMs, retained);
    for (const each of header.participants) this.participants.set(each.name, each);
    for (const each of decisions) this.record(each);
    // The order of the snapshot is nearly that of the decisions.
    for (const { tx, branches } of decisions.toReversed()) {
      for (const { participant, state } of branches) {
        const txs = this.candidatesAt(participant);
        if (state === "done" && txs.size < 2 * CHECKED) txs.add(tx);
      }
    }
  }

  digest(): number {
    // Participants are few.
    const participants = checksumOf(list(registrationCodec), [...this.participants.values()]);
    return participants + this.checksum + this.retained.checksum;
  }

  private count(before: Decision | undefined, after: Decision | undefined): void {
    this.checksum =
      (this.checksum + checksumOf(decisionCodec, after) - checksumOf(decisionCodec, before)) >>> 0;
  }

  private execute(command: LedgerCommand): LedgerResult {
    switch (command.type) {
      case "nameLedger":
        if (this.name === "") this.name = command.ledger;
        return DONE;
      case "register":
        this.participants.set(command.registration.name, command.registration);
        return DONE;
      case "unregister":
        return this.unregister(command.name);
      case "commit":
        return this.commit(command);
      case "abort":
        return this.abort(command.tx);
      case "report":
        for (const each of command.branches) this.report(each);
        return DONE;
      case "acknowledge":
        return this.acknowledge(command.tx);
      default:
        return unreachable(command);
    }
  }

  private unregister(name: string): LedgerResult {
    if (!this.participants.has(name)) {
      return { type: "refused", reason: `there is no participant ${name}` };
    }
    for (const { tx, branches } of this.unfinished.values()) {
      if (branches.every((each) => each.participant !== name || each.state !== "pending")) continue;
      return { type: "refused", reason: `${name} has yet to finish ${tx}` };
    }
    this.participants.delete(name);
    return DONE;
  }

  protected commit(command: Extract<LedgerCommand, { type: "commit" }>): LedgerResult {
    const { tx, attempt, key, participants } = command;
    const known = this.decision(tx);
    const earlier = this.committedWith(key);
    if (known?.outcome === "aborted" && earlier !== undefined) return aborted("repeated", earlier);
    if (known !== undefined) return resultOf(known);
    const { ledger, deadlineMs = 0, decider } = parseTxId(tx) ?? {};
    if (ledger !== this.name || decider !== undefined) return aborted("foreign");
    const state = this.state(tx);
    if (state === "forgotten") return { type: state };
    if (state === "aborted") return aborted("expired");
    // A deadline from another clock. A duplicate of this command could arrive when the deadline is nearer.
    if (deadlineMs > this.timeMs + 2 * MAX_TIMEOUT_MS) return this.refuse(tx, "foreign");
    const unknown = participants.find((name) => {
      return !name.startsWith(KEYSPACE) && !this.participants.has(name);
    });
    if (unknown !== undefined) return this.refuse(tx, "unknownParticipant", unknown);
    if (earlier !== undefined) return this.refuse(tx, "repeated", earlier);
    const branches = participants.map((participant) => {
      return { participant, state: "pending" } as const;
    });
    this.record({ tx, outcome: "committed", attempt, timeMs: this.timeMs, key, branches });
    return { type: "committed", attempt };
  }

  private abort(tx: TxId): LedgerResult {
    const known = this.decision(tx);
    if (known !== undefined) return resultOf(known);
    const { ledger, decider } = parseTxId(tx) ?? {};
    if (ledger !== this.name || decider !== undefined) return aborted("foreign");
    const state = this.state(tx);
    if (state === "forgotten") return { type: "forgotten" };
    // After the deadline no record is needed for an abort.
    return state === "undecided" ? this.refuse(tx, "aborted") : aborted("aborted");
  }

  /** Aborts an undecided transaction, for good. */
  protected refuse(tx: TxId, reason: AbortReason, by?: string): LedgerResult {
    this.recordAbort(tx, []);
    return aborted(reason, by);
  }

  private report({ tx, participant, state }: BranchReport): void {
    const decision = this.decision(tx);
    if (decision === undefined) {
      // An administrator has committed a branch of an aborted transaction.
      if (state !== "contrary") return;
      return this.recordAbort(tx, [{ participant, state }]);
    }
    const others = decision.branches.filter((each) => each.participant !== participant);
    this.record({ ...decision, branches: [...others, { participant, state }] });
    if (state !== "done" || participant.startsWith(KEYSPACE)) return;
    const txs = this.candidatesAt(participant).add(tx);
    if (txs.size > 2 * CHECKED)
      this.confirmed.set(participant, new Set(this.confirmedAt(participant)));
  }

  private candidatesAt(name: string): Set<TxId> {
    if (!this.confirmed.has(name)) this.confirmed.set(name, new Set());
    return this.confirmed.get(name)!;
  }

  private acknowledge(tx: TxId): LedgerResult {
    const decision = this.unfinished.get(tx);
    if (decision === undefined) return { type: "refused", reason: `${tx} needs no attention` };
    const pending = decision.branches.find(({ state }) => state === "pending");
    if (pending !== undefined) {
      return { type: "refused", reason: `${tx} is still pending at ${pending.participant}` };
    }
    this.record({ ...decision, branches: [] });
    return DONE;
  }

  private recordAbort(tx: TxId, branches: Decision["branches"]): void {
    this.record({ tx, outcome: "aborted", attempt: "", timeMs: this.timeMs, key: "", branches });
  }

  private record({ tx, outcome, attempt, timeMs, key, branches }: Decision): void {
    const decision = { tx, outcome, attempt, timeMs, key, branches: this.shared(branches) };
    this.count(this.decision(tx), decision);
    if (!this.unfinished.delete(tx)) this.finished.delete(tx);
    (isFinished(decision) ? this.finished : this.unfinished).set(tx, decision);
    if (key !== "" && outcome === "committed") this.keys.set(key, tx);
    for (const { participant, state } of branches) {
      if (state !== "done" || timeMs < (this.latest.get(participant)?.timeMs ?? 0)) continue;
      this.latest.set(participant, decision);
    }
  }

  /** An equal list that other decisions use, too. A list of its own would be half of a decision's memory. */
  private shared(branches: Decision["branches"]): Decision["branches"] {
    let name = "";
    for (const { participant, state } of branches)
      name += `${state}${participant.length}:${participant}`;
    const known = this.branchLists.get(name);
    if (known === undefined) this.branchLists.set(name, branches);
    return known ?? branches;
  }

  /** Drops finished decisions. Their deadlines have passed, so that they cannot be decided again. */
  private sweep(): void {
    for (let looked = 0; looked < SWEPT; looked++) {
      const decision = this.oldestFinished();
      if (decision === undefined) return;
      const { tx, key, timeMs } = decision;
      const isOld = timeMs + REMEMBERED_MS < this.timeMs;
      if (!isOld && this.finished.size <= REMEMBERED) return;
      const deadlineMs = parseTxId(tx)?.deadlineMs ?? 0;
      if (deadlineMs >= this.timeMs) {
        // Moves it to the end, so that it does not keep the younger ones in memory.
        this.record(decision);
        continue;
      }
      this.count(decision, undefined);
      this.finished.delete(tx);
      if (this.keys.get(key) === tx) {
        this.keys.delete(key);
        if (isOld) this.retained.add(decision);
      }
      this.forgottenMs = Math.max(this.forgottenMs, deadlineMs);
    }
  }

  private oldestFinished(): Decision | undefined {
    const { oldest, finished } = this;
    if (oldest !== undefined && finished.get(oldest.tx) === oldest) return oldest;
    // An iterator that has ended does not see later entries.
    if (oldest === undefined) this.younger = finished.values();
    this.oldest = this.younger?.next().value;
    return this.oldest;
  }
}

/** Names of key spaces among the participants of a decision begin with this. */
export const KEYSPACE = "keyspace:";

export function encodeCommand(command: LedgerCommand): Uint8Array {
  return encode(commandCodec, command);
}

function aborted(reason: AbortReason, by: string = ""): LedgerResult {
  return { type: "aborted", reason, by };
}

function resultOf({ outcome, attempt }: Decision): LedgerResult {
  return outcome === "committed" ? { type: outcome, attempt } : aborted("aborted");
}

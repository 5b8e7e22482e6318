/**
 * The _ledger_: the decision log of a two-phase commit coordinator, as a replicated state machine. It is the core of
 * the transaction manager for real databases. The textbook protocol in `../two-phase-commit.ts` keeps its decisions on
 * one node, and blocks while that node is down. Here the crash of one node blocks no transaction.
 *
 * The ledger follows presumed abort (Mohan, Lindsay & Obermarck 1986, §3). A commit is recorded, and remembered until
 * every branch has ended (commit-C2 and commit-C4 in docs/internals/protocols/commit.md). A transaction without a
 * record counts as aborted (commit-C3).
 *
 * Clients prepare the branches themselves, so a late client must be kept from committing a transaction that recovery
 * has already treated as aborted. Every transaction's name therefore contains a deadline. A commit after the deadline
 * is refused. If a transaction aborts before its deadline, the ledger records that. As a result, all nodes always
 * report the same outcome for a transaction.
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

/**
 * Maximum number of entries that the ledger keeps for finished transactions. Each decision counts as one, and so does
 * each idempotency key that is kept after its decision was dropped.
 */
const REMEMBERED = 1_000_000;
/** After each command, {@link sweep} checks this many of the oldest decisions to see whether they can be dropped. */
const SWEPT = 4;
/**
 * If a participant turns out to have lost a commit, recovery checks this many of its most recent commits. The ledger
 * keeps each lost commit until an administrator acknowledges it.
 */
const CHECKED = 10_000;
/**
 * Many decisions have equal lists of branches, so they share one copy to save memory. At most this many distinct lists
 * are cached for sharing.
 */
const SHARED_LISTS = 1000;

const DONE: LedgerResult = { type: "done" };

export class Ledger implements StateMachine<LedgerResult> {
  readonly results: Codec<LedgerResult> = resultCodec;
  /**
   * The ledger's name, which is part of every transaction name. It is "" in a new cluster, until the first leader
   * chooses one.
   */
  name = "";
  readonly participants: Map<string, Registration> = new Map();
  /** Decisions with pending branches, or with heuristic outcomes that no administrator has acknowledged. */
  readonly unfinished: Map<TxId, Decision> = new Map();
  /** Decisions whose branches have all ended, in the order in which they finished. */
  private readonly finished: Map<TxId, Decision> = new Map();
  /**
   * Caches the oldest entry of {@link finished}. The next field is an iterator over the entries after it. That iterator
   * is reused, because a new one would first have to skip all deleted entries.
   */
  private oldest: Decision | undefined;
  private younger: Iterator<Decision, undefined> | undefined;
  /** Committed transactions by idempotency key. */
  private readonly keys: Map<string, TxId> = new Map();
  private retained = new RetainedKeys();
  /**
   * For each participant, the recent transactions that recovery has seen committed there, at most 2 × `CHECKED`. {@link
   * confirmedAt} reads this. It is not stored in snapshots.
   */
  private readonly confirmed: Map<string, Set<TxId>> = new Map();
  /**
   * For each participant, the most recently decided transaction that recovery has ever seen committed there. It is not
   * stored in snapshots.
   */
  private readonly latest: Map<string, Pick<Decision, "tx" | "timeMs">> = new Map();
  private readonly branchLists = new BoundedMap<string, Decision["branches"]>(SHARED_LISTS);
  /**
   * The latest deadline of any transaction whose decision has been dropped. An unknown transaction with a
   * deadline up to this time may be one of those. It is therefore reported as forgotten, not as aborted.
   */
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

  /**
   * Returns the most recent transactions that recovery has seen committed at this participant, in the order in which
   * they were decided.
   */
  confirmedAt(name: string): readonly TxId[] {
    return Array.from(this.confirmed.get(name) ?? [], (tx) => this.decision(tx))
      .filter((decision) => decision !== undefined)
      .filter((decision) => isConfirmedAt(decision, name))
      .toSorted((a, b) => a.timeMs - b.timeMs)
      .slice(-CHECKED)
      .map(({ tx }) => tx);
  }

  /**
   * Returns the last entry of {@link confirmedAt}. It takes constant time unless the participant has lost its latest
   * commit.
   */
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
    const header = { name, forgottenMs, timeMs, retainedUntilMs, participants: [...participants.values()] };
    const retained = this.retained.list();
    return new RowSnapshotSource(new LedgerRows({ header, decisions, retained }));
  }

  receive(): SnapshotSink {
    return new RowSnapshotSink(new LedgerReader());
  }

  install(state: SnapshotSink): void {
    // The cast is safe because `receive` created this sink.
    const { header, decisions, retained }: LedgerSnapshot = (state as RowSnapshotSink<LedgerReader>).rows;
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
    // A snapshot lists decisions roughly oldest first, so going backwards finds each participant's latest confirmed
    // commits.
    for (const { tx, branches } of decisions.toReversed()) {
      for (const { participant, state } of branches) {
        const txs = this.candidatesAt(participant);
        if (state === "done" && txs.size < 2 * CHECKED) txs.add(tx);
      }
    }
  }

  digest(): number {
    // There are few participants, so their checksum is computed afresh each time.
    const participants = checksumOf(list(registrationCodec), [...this.participants.values()]);
    return participants + this.checksum + this.retained.checksum;
  }

  private count(before: Decision | undefined, after: Decision | undefined): void {
    this.checksum = (this.checksum + checksumOf(decisionCodec, after) - checksumOf(decisionCodec, before)) >>> 0;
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
    // No valid deadline is this far ahead, so it must come from a different clock. Record the refusal. Otherwise a
    // delayed duplicate of this command could commit later, once the deadline looks plausible.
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
    // A transaction past its deadline can never commit, so only an abort before the deadline needs a record.
    return state === "undecided" ? this.refuse(tx, "aborted") : aborted("aborted");
  }

  /** Aborts an undecided transaction and records the abort, so that it can never commit. */
  protected refuse(tx: TxId, reason: AbortReason, by?: string): LedgerResult {
    this.recordAbort(tx, []);
    return aborted(reason, by);
  }

  private report({ tx, participant, state }: BranchReport): void {
    const decision = this.decision(tx);
    if (decision === undefined) {
      // The ledger has no decision, so the transaction counts as aborted. Ignore the report unless it says that the
      // participant committed anyway (`contrary`), which only an administrator can have caused.
      if (state !== "contrary") return;
      return this.recordAbort(tx, [{ participant, state }]);
    }
    const others = decision.branches.filter((each) => each.participant !== participant);
    this.record({ ...decision, branches: [...others, { participant, state }] });
    if (state !== "done" || participant.startsWith(KEYSPACE)) return;
    const txs = this.candidatesAt(participant).add(tx);
    if (txs.size > 2 * CHECKED) this.confirmed.set(participant, new Set(this.confirmedAt(participant)));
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

  /**
   * Returns a shared copy of a list of branches, if another decision already has an equal list. Without sharing, these
   * lists would take half of the decisions' memory.
   */
  private shared(branches: Decision["branches"]): Decision["branches"] {
    let name = "";
    for (const { participant, state } of branches) name += `${state}${participant.length}:${participant}`;
    const known = this.branchLists.get(name);
    if (known === undefined) this.branchLists.set(name, branches);
    return known ?? branches;
  }

  /**
   * Drops a few finished decisions, if they are over a day old or the ledger holds too many. A decision is dropped only
   * after its transaction's deadline, so the transaction cannot be decided again.
   */
  private sweep(): void {
    for (let looked = 0; looked < SWEPT; looked++) {
      const decision = this.oldestFinished();
      if (decision === undefined) return;
      const { tx, key, timeMs } = decision;
      const isOld = timeMs + REMEMBERED_MS < this.timeMs;
      if (!isOld && this.finished.size <= REMEMBERED) return;
      const deadlineMs = parseTxId(tx)?.deadlineMs ?? 0;
      if (deadlineMs >= this.timeMs) {
        // The transaction's deadline has not passed, so its decision cannot be dropped yet. Move it to the end of the
        // queue, so that it does not block the decisions behind it.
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
    // Start a new iterator if the old one has ended, because an ended iterator does not see entries added later.
    if (oldest === undefined) this.younger = finished.values();
    this.oldest = this.younger?.next().value;
    return this.oldest;
  }
}

/** The prefix that marks a key space in a decision's list of participants. */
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

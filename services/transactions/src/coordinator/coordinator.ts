/**
 * Commits transactions for clients: prepares the branches in key spaces, records the decision in the ledger, and
 * commits or aborts those branches. Clients do the same for databases, before and after this request.
 */

import { randomBytes } from "node:crypto";

import type { TxId } from "@quorate/commit";
import { GroupCalls, type Outcome as CallOutcome } from "@quorate/service";
import type { Group } from "@quorate/host";

import type { AbortReason, LedgerCommand, LedgerResult } from "../ledger/commands.ts";
import { encodeCommand, KEYSPACE, type Ledger } from "../ledger/ledger.ts";
import { REMEMBERED_MS } from "../ledger/retained-keys.ts";
import type { Keyspace, KeyPrepared, KeyWork } from "../participants/keyspace.ts";
import { parseTxId } from "../tx-id.ts";

export interface CommitRequest {
  readonly tx: TxId;
  /** The idempotency key; "" without one. */
  readonly key: string;
  /** Participants that have prepared. */
  readonly participants: readonly string[];
  /** Unprepared work by key space. */
  readonly keyspaces: ReadonlyMap<string, KeyWork>;
}

interface Refusal {
  readonly outcome: "aborted";
  readonly reason: AbortReason | Exclude<KeyPrepared, "prepared" | "unknown"> | "unavailable";
  /** The transaction, participant or key space that caused it. */
  readonly by: string;
}

export type CommitAnswer =
  | { readonly outcome: "committed" }
  | Refusal
  /** The ledger does not answer. Repeat the request for the outcome; recovery ends the branches. */
  | { readonly outcome: "unknown"; readonly reason: string }
  /** The decision is so old that its record was removed. */
  | { readonly outcome: "forgotten" };

export interface CoordinatorOptions {
  readonly group: Group<LedgerResult>;
  readonly ledger: Ledger;
  readonly keyspaces: ReadonlyMap<string, Keyspace>;
  readonly onError: (error: unknown) => void;
}

export class Coordinator {
  readonly ledger: Ledger;
  readonly keyspaces: ReadonlyMap<string, Keyspace>;
  /** Answers since the start, for metrics. */
  readonly counts = { committed: 0, aborted: 0, unknown: 0, forgotten: 0 };
  /** Random name of this coordinator, new after each start. */
  private readonly name = randomBytes(6).toString("hex");
  private attempts = 0;
  private readonly group: Group<LedgerResult>;
  private readonly calls: GroupCalls<LedgerResult>;
  private readonly onError: (error: unknown) => void;

  constructor({ group, ledger, keyspaces, onError }: CoordinatorOptions) {
    this.ledger = ledger;
    this.keyspaces = keyspaces;
    this.onError = onError;
    this.group = group;
    this.calls = new GroupCalls(group, { onError });
  }

  /** Whether this node leads the ledger's group, so that it needs no request to another node. */
  get isLeader(): boolean {
    return this.group.isLeader;
  }

  /** The clock for deadlines: that of this node, or that of the ledger if it is ahead. */
  get nowMs(): number {
    return this.group.nowMs;
  }

  /** Idempotent across all nodes: every answer has the same outcome. */
  async commit(request: CommitRequest): Promise<CommitAnswer> {
    const answer = await this.decide(request);
    this.counts[answer.outcome]++;
    return answer;
  }

  /** Aborts a transaction if it is undecided. Resolves to its outcome. */
  async abort(tx: TxId): Promise<CommitAnswer> {
    const result = await this.execute({ type: "abort", tx });
    const reason = result.type === "done" ? this.whyForeign(tx) : "";
    if (reason !== "") return { outcome: "unknown", reason };
    // Its coordinator may have failed after it prepared key spaces.
    this.settle(tx, this.keyspaces.keys(), result);
    return answerOf(result);
  }

  /** "" for a transaction of this ledger. Any other may have committed elsewhere, so it must not be reported as aborted. */
  whyForeign(tx: TxId): string {
    const { name } = this.ledger;
    if (parseTxId(tx)?.ledger === name) return "";
    return `${tx} is not a transaction of this cluster, with the ledger ${name}`;
  }

  execute(command: LedgerCommand): Promise<CallOutcome<LedgerResult>> {
    return new Promise((resolve) => this.calls.execute(encodeCommand(command), resolve));
  }

  /** Applies all decisions made before the call to the ledger of this node. Resolves to whether that succeeded. */
  refresh(): Promise<boolean> {
    return new Promise((resolve) => {
      this.calls.read("linearizable", ({ type }) => resolve(type === "done"));
    });
  }

  close(): void {
    this.calls.close();
  }

  private async decide({ tx, key, participants, keyspaces }: CommitRequest): Promise<CommitAnswer> {
    const { ledger } = this;
    if (ledger.name === "") return { outcome: "unknown", reason: "the ledger has no name yet" };
    // Recovery ignores names of other ledgers, so nothing may be prepared under one.
    const reason = this.whyForeign(tx);
    if (reason !== "") return { outcome: "unknown", reason };
    if (this.mayOutliveKey(tx, key)) {
      // Brings the time of this replica up to date.
      const result = await this.execute({ type: "report", branches: [] });
      if (result.type !== "done") return answerOf(result);
    }
    const names = [...keyspaces.keys()];
    const attempt = `${this.name}.${(this.attempts++).toString(36)}`;
    const isDecided = ledger.decision(tx) !== undefined;
    const refusal =
      this.checkKey(tx, key) ??
      (isDecided ? undefined : await this.prepare(tx, attempt, keyspaces));
    const all = [...participants, ...names.map((name) => KEYSPACE + name)];
    // Another coordinator may have committed the transaction, so an abort is recorded before branches are rolled back.
    const command: LedgerCommand =
      refusal === undefined
        ? { type: "commit", tx, attempt, key, participants: all }
        : { type: "abort", tx };
    const result = await this.execute(command);
    // The client need not wait for this, since reads of prepared keys wait for the outcome.
    this.settle(tx, names, result);
    const answer = answerOf(result);
    return answer.outcome === "aborted" ? (refusal ?? answer) : answer;
  }

  /** Whether another commit with the key, which this replica has not applied, could be dropped before the deadline. */
  private mayOutliveKey(tx: TxId, key: string): boolean {
    return key !== "" && parseTxId(tx)!.deadlineMs > this.ledger.timeMs + REMEMBERED_MS;
  }

  /**
   * The reason for an abort because of the idempotency key. The ledger checks the key, too, but only among its decisions,
   * and a step of a clock may drop those before it applies the commit.
   */
  private checkKey(tx: TxId, key: string): Refusal | undefined {
    const earlier = this.ledger.committedWith(key);
    if (earlier !== undefined && earlier !== tx) return aborted("repeated", earlier);
    return this.mayOutliveKey(tx, key) ? aborted("foreign") : undefined;
  }

  /** Resolves to the reason for an abort; undefined once all key spaces have prepared. */
  private async prepare(
    tx: TxId,
    attempt: string,
    keyspaces: ReadonlyMap<string, KeyWork>,
  ): Promise<CommitAnswer | undefined> {
    const missing = [...keyspaces.keys()].find((name) => !this.keyspaces.has(name));
    if (missing !== undefined) return aborted("unknownParticipant", missing);
    const votes = await Promise.all(
      Array.from(keyspaces, async ([by, work]) => {
        return { by, vote: await this.keyspaces.get(by)!.prepare(tx, attempt, work) };
      }),
    );
    for (const { by, vote } of votes) {
      if (vote !== "prepared") return aborted(vote === "unknown" ? "unavailable" : vote, by);
    }
    return undefined;
  }

  /** Applies a known outcome in key spaces. If that fails, recovery repeats it. */
  private settle(tx: TxId, names: Iterable<string>, outcome: CallOutcome<LedgerResult>): void {
    if (outcome.type !== "done") return;
    const { result } = outcome;
    if (result.type !== "committed" && result.type !== "aborted") return;
    const attempt = result.type === "committed" ? result.attempt : "";
    for (const name of names) {
      this.keyspaces.get(name)?.settle(tx, result.type, attempt).catch(this.onError);
    }
  }
}

function answerOf(outcome: CallOutcome<LedgerResult>): CommitAnswer {
  if (outcome.type !== "done") {
    const reason = outcome.type === "timeout" ? outcome.type : outcome.reason;
    return { outcome: "unknown", reason };
  }
  const { result } = outcome;
  switch (result.type) {
    case "committed":
    case "forgotten":
      return { outcome: result.type };
    case "aborted":
      return aborted(result.reason, result.by);
    default:
      return { outcome: "unknown", reason: "reason" in result ? result.reason : result.type };
  }
}

function aborted(reason: Refusal["reason"], by: string = ""): Refusal {
  return { outcome: "aborted", reason, by };
}

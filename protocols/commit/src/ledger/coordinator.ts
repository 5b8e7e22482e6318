/**
 * The part of the transaction manager that runs on each cluster node and serves clients' commit requests. It prepares
 * the transaction's branches in key spaces, records the decision in the replicated ledger, and then commits or aborts
 * those branches. The client does the same for database branches, before and after its request (`commit.ts`).
 *
 * Unlike the textbook coordinator in `../two-phase-commit.ts`, this one keeps no decisions itself, so any node can take
 * over.
 */

import type { TxId } from "../outcome.ts";
import type { AbortReason, LedgerCommand, LedgerResult } from "./commands.ts";
import { KEYSPACE, type Ledger } from "./ledger.ts";
import { parseTxId } from "./names.ts";
import type { KeyPrepared, KeyResource } from "./resource.ts";
import { type Reply, type Task, together, wait } from "./task.ts";
import type { Timers } from "./timers.ts";

export interface CommitRequest<Work> {
  readonly tx: TxId;
  /** The idempotency key; "" without one. */
  readonly key: string;
  /** Participants that have prepared. */
  readonly participants: readonly string[];
  /**
   * The transaction's reads and writes in each key-value store (key space). The coordinator has yet to prepare them.
   */
  readonly keyspaces: ReadonlyMap<string, Work>;
}

export interface Refusal {
  readonly outcome: "aborted";
  readonly reason: AbortReason | Exclude<KeyPrepared, "prepared" | "unknown"> | "unavailable";
  /** The transaction, participant or key space that caused the abort. */
  readonly by: string;
}

export type CommitAnswer =
  | { readonly outcome: "committed" }
  | Refusal
  /** The ledger did not answer. Repeat the request to learn the outcome. Recovery finishes the branches in any case. */
  | { readonly outcome: "unknown"; readonly reason: string }
  /** The decision is so old that its record was removed. */
  | { readonly outcome: "forgotten" };

/** The result of a ledger command. An `unanswered` command may still be executed later. */
export type Executed = LedgerResult | { readonly type: "unanswered"; readonly reason: string };

/** The replica of the ledger on this node. */
export interface LedgerReplica {
  readonly ledger: Ledger;
  readonly isLeader: boolean;
  /**
   * The time of day against which deadlines are judged. It is this node's clock, or the replicated log's time if that
   * is later.
   */
  readonly nowMs: number;
  execute(command: LedgerCommand): Reply<Executed>;
  /** Brings {@link ledger} up to date with all decisions made before this call. Replies whether that succeeded. */
  refresh(): Reply<boolean>;
}

export interface CoordinatorOptions<Work> {
  /** A name that differs on every node and after every restart. It makes attempt ids unique. */
  readonly name: string;
  readonly replica: LedgerReplica;
  readonly keyspaces: ReadonlyMap<string, KeyResource<Work>>;
  readonly timers: Timers;
  readonly onError: (error: unknown) => void;
}

/**
 * Serves commit and abort requests on one node. `Work` is the type of a transaction's reads and writes in a key space.
 */
export class Coordinator<Work = unknown> {
  readonly ledger: Ledger;
  readonly keyspaces: ReadonlyMap<string, KeyResource<Work>>;
  readonly timers: Timers;
  /** Number of answers of each kind since this node started, for metrics. */
  readonly counts = { committed: 0, aborted: 0, unknown: 0, forgotten: 0 };
  private readonly name: string;
  private attempts = 0;
  private readonly replica: LedgerReplica;
  private readonly onError: (error: unknown) => void;

  constructor({ name, replica, keyspaces, timers, onError }: CoordinatorOptions<Work>) {
    this.name = name;
    this.replica = replica;
    this.ledger = replica.ledger;
    this.keyspaces = keyspaces;
    this.timers = timers;
    this.onError = onError;
  }

  get isLeader(): boolean {
    return this.replica.isLeader;
  }

  get nowMs(): number {
    return this.replica.nowMs;
  }

  /** Commits a transaction. The request is idempotent: repeating it, at any node, cannot change the outcome. */
  *commit(request: CommitRequest<Work>): Task<CommitAnswer> {
    const answer = yield* this.decide(request);
    this.counts[answer.outcome]++;
    return answer;
  }

  /** Aborts a transaction if it is undecided. Returns its outcome. */
  *abort(tx: TxId): Task<CommitAnswer> {
    const result = yield* this.execute({ type: "abort", tx });
    const reason = result.type === "unanswered" ? "" : this.whyForeign(tx);
    if (reason !== "") return { outcome: "unknown", reason };
    // Apply the outcome in every key-value store (key space), because the node that coordinated the transaction may
    // have failed after preparing some of them.
    this.settle(tx, this.keyspaces.keys(), result);
    return answerOf(result);
  }

  /**
   * Returns an explanation if `tx` belongs to another transaction log (ledger), and otherwise "". Such a transaction
   * may have committed there, so it must not be reported as aborted.
   */
  whyForeign(tx: TxId): string {
    const { name } = this.ledger;
    if (parseTxId(tx)?.ledger === name) return "";
    return `${tx} is not a transaction of this cluster, whose ledger is ${name}`;
  }

  execute(command: LedgerCommand): Task<Executed> {
    return wait(this.replica.execute(command));
  }

  refresh(): Task<boolean> {
    return wait(this.replica.refresh());
  }

  private *decide({ tx, key, participants, keyspaces }: CommitRequest<Work>): Task<CommitAnswer> {
    const { ledger } = this;
    if (ledger.name === "") return { outcome: "unknown", reason: "the ledger has no name yet" };
    // Refuse a transaction whose name belongs to another transaction log (ledger). This cluster's recovery ignores such
    // transactions, so anything prepared for one would never be finished.
    const reason = this.whyForeign(tx);
    if (reason !== "") return { outcome: "unknown", reason };
    const names = [...keyspaces.keys()];
    const attempt = `${this.name}.${(this.attempts++).toString(36)}`;
    const isDecided = ledger.decision(tx) !== undefined;
    const refusal = this.checkKey(tx, key) ?? (isDecided ? undefined : yield* this.prepare(tx, attempt, keyspaces));
    const all = [...participants, ...names.map((name) => KEYSPACE + name)];
    // Even if this node wants to abort, it asks the replicated ledger before it rolls anything back. Another
    // coordinator may already have committed the transaction.
    const command: LedgerCommand =
      refusal === undefined ? { type: "commit", tx, attempt, key, participants: all } : { type: "abort", tx };
    const result = yield* this.execute(command);
    // Answer the client without waiting for the key-value stores to apply the outcome. The client still sees its
    // writes, because a read of a prepared key blocks until the outcome is applied.
    this.settle(tx, names, result);
    const answer = answerOf(result);
    return answer.outcome === "aborted" ? (refusal ?? answer) : answer;
  }

  /**
   * Refuses a transaction if an earlier one with the same idempotency key has committed. The ledger checks this again
   * when it decides. Checking first avoids needless prepares, which could fail with a conflict.
   */
  private checkKey(tx: TxId, key: string): Refusal | undefined {
    const earlier = this.ledger.committedWith(key);
    return earlier === undefined || earlier === tx ? undefined : aborted("repeated", earlier);
  }

  /** Prepares the work in all key spaces. Returns the reason to abort, or undefined if all have prepared. */
  protected *prepare(tx: TxId, attempt: string, keyspaces: ReadonlyMap<string, Work>): Task<CommitAnswer | undefined> {
    const missing = [...keyspaces.keys()].find((name) => !this.keyspaces.has(name));
    if (missing !== undefined) return aborted("unknownParticipant", missing);
    const votes = Array.from(keyspaces, ([by, work]) => {
      return { by, reply: this.keyspaces.get(by)!.prepare(tx, attempt, work) };
    });
    const answers = yield* together(votes.map(({ reply }) => wait(reply)));
    for (const [index, vote] of answers.entries()) {
      const { by } = votes[index]!;
      if (vote !== "prepared") return aborted(vote === "unknown" ? "unavailable" : vote, by);
    }
    return undefined;
  }

  /** Applies a known outcome in key spaces. If that fails, recovery repeats it. */
  private settle(tx: TxId, names: Iterable<string>, result: Executed): void {
    if (result.type !== "committed" && result.type !== "aborted") return;
    const attempt = result.type === "committed" ? result.attempt : "";
    for (const name of names) {
      const settled = this.keyspaces.get(name)?.settle(tx, result.type, attempt);
      settled?.then(() => undefined, this.onError);
    }
  }
}

function answerOf(result: Executed): CommitAnswer {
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

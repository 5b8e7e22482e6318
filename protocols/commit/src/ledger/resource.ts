/**
 * The requests of the protocol to its participants, which X/Open calls resource managers. A driver translates each
 * request to SQL or HTTP; the simulator answers it from a model.
 */

import type { Outcome, TxId } from "../outcome.ts";
import { type Reply, type Task, wait } from "./task.ts";
import { Timeout, type Timers, withDeadline } from "./timers.ts";

/** A participant. Each branch writes a marker row there, which is visible if and only if the branch has committed. */
export interface Resource {
  /** Lists the transactions that have a prepared branch at this participant. */
  inDoubt(): Reply<readonly TxId[]>;
  /**
   * Ends a prepared branch. Succeeds if there is no such branch. Success does not prove that the branch has ended; only
   * {@link inDoubt} and {@link committed} show that.
   * @throws if it cannot be ended now.
   */
  settle(tx: TxId, outcome: Outcome): Reply<void>;
  /**
   * Checks that the server is the primary. Implement this for databases whose replicas also answer {@link inDoubt}. A
   * replica may simply lag, so recovery must not report the commits that it lacks as lost.
   * @throws if the server may be a replica
   */
  checkPrimary?(): Reply<void>;
  /** Returns those of `txs` that have committed here. */
  committed(txs: readonly TxId[]): Reply<ReadonlySet<TxId>>;
  /** Transactions that committed here more than `ageMs` ago and still have a marker row. The list may be incomplete. */
  markers(ageMs: number): Reply<readonly TxId[]>;
  /** For databases: returns up to `count` marker rows, choosing those with the latest deadlines. */
  latestMarkers?(ledger: string, count: number): Reply<readonly Marker[]>;
  /**
   * Deletes the marker rows that these transactions left when they committed here. Also deletes this participant's own
   * decisions that are older than `ageMs`. It may leave some of those to a later call with an empty list.
   */
  forget(txs: readonly TxId[], ageMs: number): Reply<void>;
  /**
   * Returns the outcome of a transaction that this participant decides. If the transaction has not committed yet, the
   * call aborts it. The call always writes to the database, which makes it wait until any synchronous replica has the
   * outcome too. Only participants with {@link ResourceBranch.commit} have this method.
   */
  decide?(tx: TxId): Reply<Outcome>;
  /**
   * Whether {@link decide} has aborted the transaction. This call only reads, so it does not guarantee that a replica
   * has the abort yet.
   */
  isRefused?(tx: TxId): Reply<boolean>;
  /**
   * Whether a session still holds the transaction's {@link ResourceBranch.claim}. If none does although a branch has
   * been prepared for a while, its client has probably died, so recovery calls {@link decide} before the deadline.
   */
  isClaimed?(tx: TxId): Reply<boolean>;
}

/** An application's participants. */
export interface Resources {
  readonly names: readonly string[];
  /**
   * Returns the participant with this name, or undefined if there is none.
   * @param ledger - The ledger of a transaction that the participant decides. The result is
   *   undefined unless that is the participant's own ledger.
   */
  get(name: string, ledger?: string): Reply<Resource | undefined>;
}

/** A marker row. Each branch inserts one in its database, so the row exists exactly if the branch has committed. */
export interface Marker {
  /** The transaction's name as stored in the row, but without the suffix that names this database. */
  readonly tx: TxId;
  /** Whether this database decided the transaction, so that the row records the decision. */
  readonly isDecision: boolean;
}

/**
 * The answer to the deciding commit. It is `unknown` if the answer was lost. An `error` does not prove a rollback
 * either, because it may come from a proxy that has lost its server after passing the commit on.
 */
export type CommitAnswer = "committed" | "unknown" | { readonly error: unknown };

/** The work of one transaction at one participant, on a connection of its own. */
export interface ResourceBranch {
  /**
   * Takes a lock that is named after the transaction, and that the database releases when this branch or its session
   * ends. The deciding branch does this if the other branches are slow to prepare, so that recovery can tell a client
   * that is still working from one that has died. Atomicity does not depend on the lock, because only the marker row
   * decides.
   */
  claim?(): Reply<void>;
  /** Makes the work durable without committing it. After an error the branch can only be aborted. */
  prepare(): Reply<void>;
  /**
   * Commits in one phase, which decides the whole transaction. After any answer but `committed`, call
   * {@link Resource.decide} to learn the outcome.
   *
   * @param markers - Names of further marker rows that are committed with the decision.
   * @throws if the branch has failed before the database could begin its commit
   */
  commit?(markers: readonly string[]): Reply<CommitAnswer>;
  /**
   * Commits or aborts the branch. An abort is also possible before the branch is prepared.
   * @throws if the branch may not have ended; recovery finishes it then
   */
  settle(outcome: Outcome): Reply<void>;
  /** Closes the connection without waiting. Unprepared work is rolled back. */
  abandon(): void;
}

/** How long a participant may take to list its branches, or to answer an administrator's command. */
export const ANSWER_MS = 5000;
/** Maximum number of transactions in one query. */
const BATCH = 1000;

/**
 * {@link Resource.committed} in batches: one query for all transactions could exceed the packet limit of the database.
 */
export function* committedAt(participant: Resource, txs: readonly TxId[]): Task<ReadonlySet<TxId>> {
  const committed = new Set<TxId>();
  for (let first = 0; first < txs.length; first += BATCH) {
    const some = yield* wait(participant.committed(txs.slice(first, first + BATCH)));
    for (const tx of some) committed.add(tx);
  }
  return committed;
}

/**
 * Runs a task that queries the participant `name`, with a timeout.
 * @throws Error after {@link ANSWER_MS}
 */
export function* answerFrom<T>(timers: Timers, name: string, task: Task<T>): Task<T> {
  try {
    return yield* withDeadline(timers, timers.now() + ANSWER_MS, task);
  } catch (error) {
    throw error instanceof Timeout ? new Error(`${name}: ${noAnswerWithin(ANSWER_MS)}`) : error;
  }
}

export function noAnswerWithin(limitMs: number): string {
  return `no answer within ${limitMs / 1000} s: check that the server runs and waits for no lock or synchronous standby, then try again`;
}

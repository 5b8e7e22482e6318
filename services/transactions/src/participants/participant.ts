/** The interface between the coordinator and participants of all types. */

import type { Duplex } from "node:stream";

import type { Outcome, TxId } from "@quorate/commit";

import { TimeLimit, within } from "../time.ts";

/** The part of a participant that recovery uses for databases and key spaces. */
export interface Recoverable {
  /** Transactions of the ledger with a prepared branch here. */
  inDoubt(ledger: string): Promise<readonly TxId[]>;
  /**
   * Ends a prepared branch. Succeeds if there is no such branch. Success does not prove that the branch has ended; only
   * {@link inDoubt} and {@link Participant.committed} show that.
   *
   * @param attempt - For key spaces: the attempt that has committed, since another one may have prepared the
   *   transaction again.
   * @throws ParticipantError if it cannot be ended now.
   */
  settle(tx: TxId, outcome: Outcome, attempt: string): Promise<void>;
}

export interface Participant extends Recoverable {
  /**
   * Checks that the database or service supports prepared transactions, and creates its tables. Resolves to its identity.
   * @param ledger - The name of the ledger that registers it.
   * @throws ParticipantError with the setting to change
   */
  check(ledger: string): Promise<string>;
  /** Settings with which a crash or fail-over may lose branches, each with its remedy. */
  warnings?(): Promise<readonly string[]>;
  /**
   * For databases with replicas that respond to {@link inDoubt}. A commit that a replica lacks may only be late.
   * @throws ParticipantError if the server may be a replica
   */
  checkPrimary?(): Promise<void>;
  /** Returns those of `txs` that have committed here. */
  committed(txs: readonly TxId[]): Promise<ReadonlySet<TxId>>;
  /** Transactions that committed here more than `ageMs` ago and still have a marker row. The list may be incomplete. */
  markers(ledger: string, ageMs: number): Promise<readonly TxId[]>;
  /** For databases: at most `count` marker rows, those with the latest deadlines. */
  latestMarkers?(ledger: string, count: number): Promise<readonly Marker[]>;
  /** Removes the marker rows of the transactions, and decisions of this participant that are older than `ageMs`. */
  forget(txs: readonly TxId[], ageMs: number): Promise<void>;
  /**
   * The outcome of a transaction that this participant decides. Aborts it if it has not committed yet. It always
   * writes, and so waits until a synchronous replica has the outcome. Only for participants with {@link Branch.commit}.
   */
  decide?(tx: TxId): Promise<Outcome>;
  /** Whether {@link decide} has aborted the transaction. Only reads, so a replica may still lack the abort. */
  isRefused?(tx: TxId): Promise<boolean>;
  /** Waits for running calls, and closes the connections. */
  close(): Promise<void>;
  /** Closes the sockets of all connections at once. Running calls fail. */
  destroy?(): void;
}

/** The marker row of a commit. */
export interface Marker {
  /** The name of the row without that of its database. */
  readonly tx: TxId;
  /** Whether the database has decided the transaction. */
  readonly isDecision: boolean;
}

/** The work of one transaction at one participant, on a connection of its own. */
export interface Branch {
  /** Makes the work durable without committing it. After an error the branch can only be aborted. */
  prepare(): Promise<void>;
  /**
   * Commits in one phase, which decides the whole transaction. Resolves to `unknown` if the answer was lost: call
   * {@link Participant.decide} then.
   *
   * @param markers - Names of further marker rows that are committed with the decision.
   * @throws if nothing was committed
   */
  commit?(markers: readonly string[]): Promise<"committed" | "unknown">;
  /**
   * Commits or aborts the branch. An abort is possible before it is prepared. @throws if it may not have ended;
   * recovery ends it then
   */
  settle(outcome: Outcome): Promise<void>;
  /** Closes the connection without waiting. Unprepared work is rolled back. */
  abandon(): void;
}

/** Times of a branch in milliseconds. */
export interface BranchLimits {
  /** The longest wait for a lock. */
  readonly lockMs: number;
  /** The database rolls back if the client sends nothing for this time. */
  readonly idleMs: number;
}

export interface ParticipantOptions {
  readonly name: string;
  readonly url: string;
  /** The registered identity, with which each connection is compared. Undefined before the registration. */
  readonly identity?: string | undefined;
  /** May change: participants read it for each new connection. */
  readonly password: string | undefined;
  /** Maximum number of connections. */
  readonly connections: number;
  /** Time for a database to answer a query outside a branch. Default: {@link QUERY_MS}; 5 s for a service. */
  readonly queryMs?: number;
}

/** An error of a participant, with the remedy in its message. */
export class ParticipantError extends Error {
  override readonly name = "ParticipantError";

  constructor(participant: string, reason: string, cause?: unknown) {
    super(`${participant}: ${reason}`, { cause });
  }
}

/** Time for a participant to list its branches, or to answer a command of an administrator. */
export const ANSWER_MS = 5000;
/**
 * Time for other queries outside a branch. They may wait for a synchronous standby, and the server keeps such a session
 * after its connection is closed, so a short limit would add sessions quickly.
 */
export const QUERY_MS = 30_000;
/** Time for running calls when the connections are closed. */
const CLOSE_MS = 1000;

/** Limits the wait for a call, which itself goes on. @throws ParticipantError after `limitMs` */
export async function answerOf<T>(
  name: string,
  call: Promise<T>,
  limitMs: number = ANSWER_MS,
): Promise<T> {
  try {
    return await within(performance.now() + limitMs, call);
  } catch (error) {
    if (!(error instanceof TimeLimit)) throw error;
    throw new ParticipantError(name, noAnswerWithin(limitMs));
  }
}

/**
 * Destroys the socket of a query unless the timer is cleared. The query then fails with a temporary error, and may or may
 * not have been executed. A connection that loses its answers would otherwise keep its place in the pool forever.
 */
export function destroyAfter(socket: Duplex, limitMs: number): NodeJS.Timeout {
  return setTimeout(() => {
    socket.destroy(Object.assign(new Error(noAnswerWithin(limitMs)), { code: "ETIMEDOUT" }));
  }, limitMs).unref();
}

function noAnswerWithin(limitMs: number): string {
  return `no answer within ${limitMs / 1000} s: check that the server runs and waits for no lock or synchronous standby, then try again`;
}

/** Closes the connections of a participant, also if it does not answer. */
export async function shutDown(participant: Participant): Promise<void> {
  await within(performance.now() + CLOSE_MS, participant.close()).catch(() => {});
  participant.destroy?.();
}

/** Maximum number of transactions in one query. */
const BATCH = 1000;

/** {@link Participant.committed} in batches: one query for all transactions could exceed the packet limit of the database. */
export async function committedAt(
  participant: Participant,
  txs: readonly TxId[],
): Promise<ReadonlySet<TxId>> {
  const committed = new Set<TxId>();
  for (let start = 0; start < txs.length; start += BATCH) {
    const some = await participant.committed(txs.slice(start, start + BATCH));
    for (const tx of some) committed.add(tx);
  }
  return committed;
}

/** The address of a database with its password. */
export function withPassword(url: string, password: string | undefined): string {
  const target = new URL(url);
  if (password !== undefined) target.password = encodeURIComponent(password);
  return target.href;
}

/** The code of a database's or socket's error: SQLSTATE, errno or the name that Node gives. */
export function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

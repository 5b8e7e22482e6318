/** The interface, options, errors and timeouts that all types of participants share. */

import { isError } from "@quorate/kernel";
import type { Duplex } from "node:stream";

import { QuorateError } from "@quorate/calls";
import { ANSWER_MS, noAnswerWithin, type Reply, type Resource, type ResourceBranch } from "@quorate/commit/ledger";

import { TimeLimit, within } from "../time.ts";

/**
 * Converts an interface of the commit protocol, whose methods return a `Reply`, into one whose methods return promises.
 * Participants implement the latter.
 */
type Promised<Port> = { [Name in keyof Port]: PromisedMethod<Port[Name]> };
type PromisedMethod<Method> = Method extends (...values: infer Values) => Reply<infer T>
  ? (...values: Values) => Promise<T>
  : Method;

export type Branch = Promised<ResourceBranch>;

export interface Participant extends Promised<Resource> {
  /**
   * Checks that the database or service can take part, and creates its tables. Resolves to its identity.
   * @throws ParticipantError with the setting to change
   */
  check(): Promise<string>;
  /**
   * Settings with which some runs will be refused, each with its remedy.
   * @param mayPrepare - Whether another database is listed after this one, so that its branches may have to prepare.
   */
  warnings?(mayPrepare: boolean): Promise<readonly string[]>;
  /** Waits for running calls, and closes the connections. */
  close(): Promise<void>;
  /** Closes the sockets of all connections at once. Running calls fail. */
  destroy?(): void;
}

/** The timeouts, in milliseconds, and the isolation level with which a branch begins. */
export interface BranchLimits {
  /** The longest wait for a lock. */
  readonly lockMs: number;
  /** The database rolls back if the client sends nothing for this time. */
  readonly idleMs: number;
  /** The isolation level of the whole run, if it has one. */
  readonly level?: "SERIALIZABLE" | undefined;
}

export interface ParticipantOptions {
  readonly name: string;
  readonly url: string;
  /**
   * The identity of the database as its check has found it. Each new connection must lead to a database with this
   * identity. It is undefined before that check.
   */
  readonly identity?: string | undefined;
  /** The current password. It may change, so participants read it again for each new connection. */
  readonly password: string | undefined;
  /** Returns the password for a new connection to a database. It takes precedence over `password`. */
  readonly newPassword?: (() => string | Promise<string>) | undefined;
  /** Maximum number of connections. */
  readonly connections: number;
  /**
   * Timeout for a query that is not part of a branch. Default: {@link QUERY_MS} for a database, and 5 s for an HTTP
   * service.
   */
  readonly queryMs?: number;
  /** Logs a warning about something that only the application's connections show. */
  readonly warn?: ((text: string) => void) | undefined;
  /** Receives the names of all prepared branches whenever they are listed, including those that recovery ignores. */
  readonly onListed?: ((branches: readonly string[]) => void) | undefined;
}

/** An error of a participant, with the remedy in its message. */
export class ParticipantError extends QuorateError {
  override readonly name = "ParticipantError";
  readonly participant: string;

  constructor(participant: string, reason: string, cause?: unknown) {
    super("participant", `${participant}: ${reason}`, "never", { cause });
    this.participant = participant;
  }
}

/** The error codes of PostgreSQL, MariaDB and MySQL for a missing table or schema. */
export const NO_TABLE: readonly string[] = ["42P01", "3F000", "ER_NO_SUCH_TABLE", "ER_BAD_DB_ERROR"];

/**
 * Default timeout for queries outside a branch. It is long because such a query may wait for a synchronous standby. The
 * server keeps a waiting session even after its connection is closed, so a short timeout would pile up sessions.
 */
export const QUERY_MS = 30_000;
/** Timeout for delivering a request to cancel a statement. */
export const CANCEL_MS = 2000;
/** How long a shutdown waits for running calls before it destroys the connections. */
const CLOSE_MS = 1000;

/**
 * Waits for a participant's answer for at most `limitMs`. The call itself is not cancelled.
 * @throws ParticipantError after `limitMs`
 */
export async function answerOf<T>(name: string, call: Promise<T>, limitMs: number = ANSWER_MS): Promise<T> {
  try {
    return await within(performance.now() + limitMs, call);
  } catch (error) {
    if (!(error instanceof TimeLimit)) throw error;
    throw new ParticipantError(name, noAnswerWithin(limitMs));
  }
}

/**
 * Starts a timer that destroys a query's socket. The query then fails with a temporary error, and may or may not have
 * been executed. Without this, a connection that never answers would occupy its slot in the pool forever.
 */
export function destroyAfter(socket: Duplex, limitMs: number): NodeJS.Timeout {
  return setTimeout(() => {
    socket.destroy(Object.assign(new Error(noAnswerWithin(limitMs)), { code: "ETIMEDOUT" }));
  }, limitMs).unref();
}

/** Closes a participant's connections, by force if it does not answer. */
export async function shutDown(participant: Participant): Promise<void> {
  await within(performance.now() + CLOSE_MS, participant.close()).catch(() => {});
  participant.destroy?.();
}

/** Returns a database's URL with the password inserted. */
export function withPassword(url: string, password: string | undefined): string {
  const target = new URL(url);
  if (password !== undefined) target.password = encodeURIComponent(password);
  return target.href;
}

/** The code of a database's or socket's error: SQLSTATE, errno or the name that Node gives. */
export function codeOf(error: unknown): string {
  return isError(error) && "code" in error ? String(error.code) : "";
}

/** Whether an error or one of its causes has one of the codes. */
export function hasCause(error: unknown, ...codes: readonly string[]): boolean {
  return isError(error) && (codes.includes(codeOf(error)) || hasCause(error.cause, ...codes));
}

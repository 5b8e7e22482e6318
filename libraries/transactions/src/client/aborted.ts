/** The errors of `Transactions.run`. Each message names the participant, states the outcome and suggests a remedy. */

import { isError, messageOf } from "@quorate/kernel";
import { QuorateError } from "@quorate/calls";
import type { TxId } from "@quorate/commit";

import { ParticipantError } from "../participants/participant.ts";
import { isTemporary } from "../participants/temporary.ts";
import { TimeLimit } from "../time.ts";

const OUTCOME = "nothing was committed";
const AGAIN = "run it again";
const LONGER = `${AGAIN}, or raise timeoutMs`;
export const HOOK_ADVICE =
  "an ORM's transaction hook can use only its own database, and before its commit those listed earlier: move other work to afterCommit";
/**
 * Matches the errors that PostgreSQL and MariaDB raise when an existing row prevents the commit decision from being
 * stored.
 */
const REFUSED = /quorate_branches_pkey|a transaction of this name/;

/**
 * The error of a run that lost the connection to its deciding database at the commit, and is known to have been rolled
 * back. Its `code` is `aborted`.
 */
export class LostCommit extends QuorateError {
  constructor(decider: string) {
    super("aborted", `${OUTCOME}: the connection to ${decider} was lost: check that it runs, then ${AGAIN}`);
  }
}

/** The error of the run that was rolled back to end a deadlock across databases. Its `code` is `aborted`. */
export class Deadlock extends QuorateError {
  constructor(participant: string) {
    const remedy = `lock rows in one order everywhere, and ${AGAIN}, or pass retry: true`;
    super("aborted", `${OUTCOME}: the run was waiting at ${participant} in a deadlock across databases: ${remedy}`);
  }
}

/**
 * The error of a run whose deciding database stopped answering during the commit. Either everything is
 * committed or nothing is. Its `code` is `unavailable`, and its `outcome` is `unknown`.
 * @example
 * if (error instanceof OutcomeUnknown) console.log(await transactions.outcome(error.tx));
 */
export class OutcomeUnknown extends QuorateError {
  override readonly name = "OutcomeUnknown";
  /** The transaction's name, for `Transactions.outcome` and `quorate tx show`. */
  readonly tx: TxId;

  /** @internal */
  constructor(tx: TxId) {
    const remedy = "ask transactions.outcome(error.tx), or repeat the run with its key";
    super("unavailable", `the commit of ${tx} got no answer: ${remedy}`, "unknown");
    this.tx = tx;
  }
}

/** Returns the error for a run in which one of the application's statements has ended an ordinary transaction. */
export function earlyCommit(participant: string, cause: unknown): QuorateError {
  const text = `${participant}: a statement such as CREATE TABLE, TRUNCATE or BEGIN has ended its transaction, so the run's writes there may be committed, while the other databases have rolled back: check those writes, and move the statement out of the run`;
  return new QuorateError("participant", text, "unknown", { cause });
}

/** Returns the error for a rollback that the server could not complete. */
export function keptWrites(participant: string, cause: unknown): QuorateError {
  const text = `${participant}: a table does not use InnoDB, so any writes of this run to it have stayed, while everything else has rolled back: check them, and convert the table`;
  return new QuorateError("participant", text, "unknown", { cause });
}

/** Returns the error for a transaction that is used after its work has ended. */
export function ended(): QuorateError {
  return new QuorateError("refused", `the transaction has ended: await each call within run(); ${HOOK_ADVICE}`);
}

/** Whether recovery or an administrator has refused the transaction before its deciding database could commit it. */
export function wasRefused(error: unknown): boolean {
  return REFUSED.test(messageOf(error));
}

/**
 * Makes a QuorateError of a failure in our own steps, such as connecting or preparing. A permanent error from a
 * database's commit stays the driver's error, because it concerns the application's statements: a deferred constraint,
 * for example, is checked only then.
 */
export function ownFailure(error: unknown, participant: string | undefined): unknown {
  if (error instanceof QuorateError) return error;
  const isObjection = isError(error) && ("severity" in error || "sqlState" in error) && !isTemporary(error);
  if (participant === undefined) {
    return new QuorateError("aborted", `${OUTCOME}: ${messageOf(error)}`, "never", { cause: error });
  }
  // A refusal is a duplicate key in our own table, which the application must not take for one in its tables.
  return isObjection && !wasRefused(error) ? error : new ParticipantError(participant, messageOf(error), error);
}

/** What a run was waiting for when it failed. */
export interface Waiting {
  /** The participants that the run was waiting for. The message of a timeout names them. */
  readonly names: readonly string[];
  /** Whether it was waiting for a statement, and not for a connection or the application. */
  readonly isQuerying: boolean;
}

/**
 * Extends the message of an error that `Transactions.run` is about to throw with the outcome and a remedy. The error
 * keeps its class and code, so the application can still recognise it. Errors from the application and its queries stay
 * unchanged.
 * @param participant - The participant that failed, if known.
 * @param isLast - Whether `run` may not call the application's function again. A longer timeout would then bring no
 *   retry.
 */
export function explained(error: unknown, participant: string | undefined, awaited: Waiting, isLast = false): unknown {
  if (!isError(error) || error.message.includes(OUTCOME)) return error;
  const isOwn = error instanceof ParticipantError || error instanceof TimeLimit;
  if (participant === undefined && !isOwn) return error;
  const { message, stack = "" } = error;
  const name = isOwn || message.startsWith(`${participant}: `) ? "" : `${participant}: `;
  error.message = `${OUTCOME}: ${name}${message}${remedyFor(error, participant, awaited, isLast ? AGAIN : LONGER)}`;
  error.stack = stack.replace(message, () => error.message);
  return error;
}

/**
 * Returns the remedy to append to an error's message. It is "" if the message already has one, or if the remedy depends
 * on the application.
 */
function remedyFor(error: Error, participant: string | undefined, awaited: Waiting, next: string): string {
  if (error instanceof TimeLimit) {
    const place = awaited.names.length === 0 ? "" : ` at ${awaited.names.join(", ")}`;
    return awaited.isQuerying
      ? `${place}: look for slow queries and held locks, lock rows in one order everywhere, or raise timeoutMs`
      : `${place}: look for a slow function or a full pool, or raise timeoutMs; an ORM's transaction hook that queries another database can block both pools, so move that query to afterCommit`;
  }
  if (wasRefused(error)) {
    return `: recovery or an administrator has aborted it; check the clocks of all application instances, then ${AGAIN}`;
  }
  return isTemporary(error) ? `: check that ${participant} runs and holds no old locks, then ${next}` : "";
}

/** Temporary errors of databases and connections, after which another attempt may succeed. */

import { isError, messageOf } from "@quorate/kernel";

import { codeOf, ParticipantError } from "./participant.ts";

/** The error with which an attempt gives up and rolls back, because it may be part of a deadlock across databases. */
export class Yielded extends ParticipantError {}

const CODES = new Set([
  // PostgreSQL: serialization failure, deadlock, lock timeout, shutdown, crash of the server, start, too many
  // connections.
  "40001",
  "40P01",
  "55P03",
  "57P01",
  "57P02",
  "57P03",
  "53300",
  "ER_LOCK_DEADLOCK",
  // MariaDB from 11.6 on: a row has changed since the transaction's snapshot.
  "ER_CHECKREAD",
  "ER_LOCK_WAIT_TIMEOUT",
  "ER_XA_RBDEADLOCK",
  "ER_XA_RBTIMEOUT",
  "ER_CON_COUNT_ERROR",
  "ER_TOO_MANY_USER_CONNECTIONS",
  "ER_USER_LIMIT_REACHED",
  "ER_SERVER_SHUTDOWN",
  "ER_CONNECTION_KILLED",
  "PROTOCOL_CONNECTION_LOST",
  "ER_SOCKET_UNEXPECTED_CLOSE",
  "ER_CMD_CONNECTION_CLOSED",
  "ER_GET_CONNECTION_TIMEOUT",
  "ECONNREFUSED",
  "ECONNRESET",
  "EPIPE",
  "ETIMEDOUT",
  // `fetch`: the service has closed the connection.
  "UND_ERR_SOCKET",
]);
/** Matches the drivers' errors for a lost connection that have no code. */
const LOST =
  /^(Connection terminated|Client has encountered a connection error|Can't add new command|timeout exceeded when trying to connect)/;

export function isTemporary(error: unknown): boolean {
  const code = codeOf(error);
  // PostgreSQL uses the code 08P01 for a query with too few parameters, and PgBouncer for its own failures. Only the
  // former names the routine that has raised the error.
  const isConnection = code.startsWith("08") && !(code === "08P01" && Object(error).routine !== undefined);
  if (CODES.has(code) || isConnection || LOST.test(messageOf(error))) return true;
  if (error instanceof Yielded || lacksPreparedSlot(error)) return true;
  // The pool of Sequelize calls the cause of its errors `parent`.
  const cause: unknown = isError(error) ? (error.cause ?? Reflect.get(error, "parent")) : undefined;
  return cause !== undefined && isTemporary(cause);
}

/**
 * Whether an error means that PostgreSQL has reached `max_prepared_transactions`. The error's `routine` field is
 * checked too, because the same code also means "out of memory".
 */
export function lacksPreparedSlot(error: unknown): boolean {
  // The cast is safe because only the driver's errors have this code.
  return codeOf(error) === "53200" && (error as { routine?: string }).routine === "MarkAsPreparing";
}

/** Whether an error means that a statement has not got a lock, either after a timeout or because it would not wait. */
export function isLockRefusal(error: unknown): boolean {
  return ["55P03", "ER_LOCK_WAIT_TIMEOUT"].includes(codeOf(error));
}

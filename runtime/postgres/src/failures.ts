/** Decides from an error of `pg` whether a statement may have committed, and whether another attempt can help. */

import { NodeFailure, QuorateError } from "@quorate/calls";
import { isError, messageOf } from "@quorate/kernel";

import { OUTDATED } from "./tables.ts";

/**
 * The transaction was rolled back because of others: a serialization failure, a deadlock, a lock timeout or a
 * cancellation.
 */
const CONTENDED = /^(40001|40P01|55P03|57014)/;
/** The tables exist, but are not ready, as in the middle of a restore. */
const NOT_READY = "55000";
const READ_ONLY = "25006";
const TOO_MANY_CONNECTIONS = "53300";
const POOLER_IS_FULL = /no more connections allowed/;
/** The connection, a pooler or the server itself has failed. That can happen after the commit. */
const BROKEN = /^(08|25P|53|57|58|XX)/;
/** The login or the database is wrong. */
const DENIED = /^(28|3D|42501)/;
/** The same, as PgBouncer and `pg` report it without a code of its own. */
const DENIED_TEXT = /authentication failed|no such (user|database)|password must be a/;
/** A certificate's file cannot be read. */
const NO_FILE = /: E[A-Z]+: .*, open '/;
/** TLS fails in a way that a retry does not change. Another server may have a valid certificate, though. */
const UNTRUSTED = /certificate|does not support SSL/;

/** The SQLSTATEs of a missing schema, table or function, and of tables that need an upgrade. */
const MISSING_TABLES = new Set(["3F000", "42P01", "42883", OUTDATED]);
/** The functions of the first release report an outdated version with this text, and have no SQLSTATE for it. */
const OUTDATED_TEXT = /^the tables in \w+ have version 1, but this release of Quorate needs version/;

/** Whether a statement has failed because a part's tables have yet to be created or upgraded. */
export function needsTables(error: unknown): boolean {
  return MISSING_TABLES.has(sqlStateOf(error)) || OUTDATED_TEXT.test(messageOf(error));
}

/** Returns the SQLSTATE of an error that a server has sent, and an empty text for any other error. */
export function sqlStateOf(error: unknown): string {
  return isError(error) && "severity" in error && "code" in error ? String(error.code) : "";
}

/**
 * Translates the error of an attempt to connect. Nothing has been executed then. `keepsNode` is set if the server has
 * no free connection.
 */
export function loginFailure(endpoint: string, error: unknown): NodeFailure | QuorateError {
  const state = sqlStateOf(error);
  // If a host has several addresses, Node collects their errors in one that has no message.
  const first: unknown = isError(error) && "errors" in error && Array.isArray(error.errors) ? error.errors[0] : error;
  const reason = `PostgreSQL at ${endpoint}: ${messageOf(first)}`;
  if (DENIED.test(state) || DENIED_TEXT.test(reason) || NO_FILE.test(reason))
    return new QuorateError("refused", reason);
  const keepsNode = state === TOO_MANY_CONNECTIONS || POOLER_IS_FULL.test(reason);
  return new NodeFailure("rejected", reason, { keepsNode, isFinal: UNTRUSTED.test(reason) });
}

/** Translates the error of a statement that was sent. */
export function queryFailure(endpoint: string, error: unknown): NodeFailure | QuorateError {
  const state = sqlStateOf(error);
  const reason = `PostgreSQL at ${endpoint}: ${messageOf(error)}`;
  if (CONTENDED.test(state) || state === NOT_READY) return new NodeFailure("rejected", reason, { keepsNode: true });
  if (state === READ_ONLY) return new NodeFailure("rejected", reason);
  return state === "" || BROKEN.test(state) ? new NodeFailure("unknown", reason) : new QuorateError("refused", reason);
}

/**
 * Finds out whether a branch has written anything. A branch that has not written needs neither a prepare nor a marker
 * row.
 */

import type { Connection, RowDataPacket } from "mysql2/promise";
import type pg from "pg";

import type { Vote } from "./database-branch.ts";

/**
 * SQL that asks PostgreSQL whether the branch has written. A row lock counts as a write. If the application has wrongly
 * ended the transaction itself, the answer is also "written". We then try to prepare, which fails and reports the
 * mistake.
 */
const POSTGRES_VOTE = `SELECT CASE
  WHEN txid_current_if_assigned() IS NOT NULL OR current_setting('quorate.branch') = '' THEN 'written'
  WHEN current_setting('transaction_read_only') = 'on' THEN 'unwritable' ELSE 'unwritten' END AS vote`;
/**
 * Lists the session's write counters that are not zero. They start at zero after each reset of the session, and include
 * writes by stored functions.
 */
const MARIADB_WRITES = `SHOW SESSION STATUS
  WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete') AND Value <> '0'`;

/**
 * Whether a query's result proves that it has written. If so, we need not ask the database later whether the branch is
 * read-only.
 */
export function showsWrite({ command, rowCount }: pg.QueryResult): boolean {
  return ["INSERT", "UPDATE", "DELETE", "MERGE"].includes(command) && rowCount !== 0;
}

export async function postgresVote(client: pg.ClientBase): Promise<Vote> {
  if (client.getTransactionStatus() !== "T") return "written";
  return (await client.query<{ vote: Vote }>(POSTGRES_VOTE)).rows[0]!.vote;
}

/** @param isUnwritable - Whether the branch was begun as `READ ONLY`. */
export async function mariaDbVote(connection: Connection, isUnwritable: boolean): Promise<Vote> {
  const [writes] = await connection.query<RowDataPacket[]>(MARIADB_WRITES);
  // Ignore the counters for a read-only branch, because MySQL also counts writes to its internal temporary tables.
  if (isUnwritable) return "unwritable";
  return writes.length > 0 ? "written" : "unwritten";
}

/** Whether a branch has written anything. One that has not needs neither a prepare nor a marker row. */

import type { Connection, RowDataPacket } from "mysql2/promise";
import type pg from "pg";

import type { Vote } from "./database-branch.ts";

/** A row lock counts as a write. So does the end of the transaction by the application, which the prepare reports. */
const POSTGRES_VOTE = `SELECT CASE
  WHEN txid_current_if_assigned() IS NOT NULL OR current_setting('quorate.branch') = '' THEN 'written'
  WHEN current_setting('transaction_read_only') = 'on' THEN 'unwritable' ELSE 'unwritten' END AS vote`;
/** The reset of a session clears these counters. They include the writes of stored functions. */
const MARIADB_WRITES = `SHOW SESSION STATUS
  WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete') AND Value <> '0'`;

/** Whether the result of a query proves a write, which saves the request for the vote. */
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
  // MySQL also counts the rows of its internal temporary tables.
  if (isUnwritable) return "unwritable";
  return writes.length > 0 ? "written" : "unwritten";
}

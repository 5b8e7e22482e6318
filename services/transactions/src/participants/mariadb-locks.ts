/** Finds the statements that a MariaDB or MySQL branch may be blocking. */

import type { Connection, RowDataPacket } from "mysql2/promise";

import type { BlockedStatement } from "./database-branch.ts";
import { LABEL } from "./labels.ts";

/**
 * Returns the statements of other Quorate transactions that may be waiting for this idle session's locks. We cannot see
 * who waits for whom without the `PROCESS` privilege, so we guess. If any session at all waits for a lock, we return
 * all running statements of Quorate transactions in the database.
 */
export async function blockedStatements(connection: Connection): Promise<readonly BlockedStatement[]> {
  const rows = async (sql: string) =>
    (await connection.query<RowDataPacket[]>({ sql, rowsAsArray: false, nestTables: false }))[0];
  const running = (await rows("SHOW PROCESSLIST")).filter(
    ({ db, Info }) => db === connection.config.database && LABEL.test(String(Info)),
  );
  if (running.length === 0) return [];
  const [waits] = await rows("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'");
  // The `State` column shows waits for table locks and user locks, but not waits for row locks.
  return running
    .filter(({ State }) => Number(waits?.["Value"]) !== 0 || /\block\b/.test(String(State)))
    .map(({ Info }) => ({ text: String(Info), isCertain: false }));
}

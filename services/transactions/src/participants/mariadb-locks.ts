/** The statements that a branch in MariaDB or MySQL may block. */

import type { Connection, RowDataPacket } from "mysql2/promise";

import type { BlockedStatement } from "./database-branch.ts";
import { LABEL } from "./labels.ts";

/**
 * The labelled statements that may wait for a lock of this idle session. Only users with the privilege `PROCESS` see
 * which session waits for which, so these are all that run in the database while any session waits for a lock.
 */
export async function blockedStatements(
  connection: Connection,
): Promise<readonly BlockedStatement[]> {
  const rows = async (sql: string) =>
    (await connection.query<RowDataPacket[]>({ sql, rowsAsArray: false, nestTables: false }))[0];
  const running = (await rows("SHOW PROCESSLIST")).filter(
    ({ db, Info }) => db === connection.config.database && LABEL.test(String(Info)),
  );
  if (running.length === 0) return [];
  const [waits] = await rows("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'");
  // The state shows waits for table locks and user locks, but not those for rows.
  return running
    .filter(({ State }) => Number(waits?.["Value"]) !== 0 || /\block\b/.test(String(State)))
    .map(({ Info }) => ({ text: String(Info), isCertain: false }));
}

/** Finds the statements that a MariaDB or MySQL branch may be blocking. */

import type { BlockedStatement } from "./database-branch.ts";
import { LABEL } from "./labels.ts";
import type { Link } from "./link.ts";

export const ROW_LOCK_WAITS = "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'";
/** Matches a session's state while it waits for a table lock or a user lock. No state shows the wait for a row lock. */
export const LOCK_STATE: RegExp = /\block\b/;

/**
 * Returns the statements of other Quorate transactions that may be waiting for this idle session's locks. We cannot see
 * who waits for whom without the `PROCESS` privilege, so we guess. If any session at all waits for a lock, we return
 * all running statements of Quorate transactions in the database.
 * @param link - Returns the connection, or throws once the branch has ended.
 */
export async function blockedStatements(link: () => Link, database: string): Promise<readonly BlockedStatement[]> {
  const running = (await link().rows("SHOW PROCESSLIST"))
    .map((row) => ({ db: row[3], state: String(row[6]), text: String(row[7]) }))
    .filter(({ db, text }) => db === database && LABEL.test(text));
  if (running.length === 0) return [];
  const [waits] = await link().rows(ROW_LOCK_WAITS);
  return running
    .filter(({ state }) => Number(waits?.[1]) !== 0 || LOCK_STATE.test(state))
    .map(({ text }) => ({ text, isCertain: false }));
}

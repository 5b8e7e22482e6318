/** Finds out who waits for whom in MariaDB or MySQL. */

import { randomUUID } from "node:crypto";

import type { BlockedStatement, LockWaits, WaitReader } from "./database-branch.ts";
import { LABEL } from "./labels.ts";
import type { Link } from "./link.ts";
import { hasCause } from "./participant.ts";

const ROW_LOCK_WAITS = "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'";
/** Matches a session's state while it waits for a table lock or a user lock. No state shows the wait for a row lock. */
const LOCK_STATE = /\block\b/;

/** Lists the sessions that wait for a metadata lock, as behind a migration. The server does not say who holds it. */
const HIDDEN_WAITS = "SELECT id AS id FROM information_schema.processlist WHERE state LIKE 'Waiting for % lock'";
const TRX = "information_schema.innodb_trx";
/**
 * Joins each waiting transaction `w` with its blockers `b`. In MariaDB, all that hold only shared locks have the id 0.
 */
const BLOCKERS = {
  mariadb: `information_schema.innodb_lock_waits JOIN ${TRX} w ON w.trx_requested_lock_id = requested_lock_id
    JOIN ${TRX} b ON b.trx_id = blocking_trx_id AND b.trx_id <> 0`,
  mysql: `performance_schema.data_lock_waits JOIN ${TRX} w ON w.trx_id = requesting_engine_transaction_id
    JOIN ${TRX} b ON b.trx_id = blocking_engine_transaction_id`,
};
/**
 * InnoDB answers from a copy of its lists, and renews that copy only after 100 ms without a reader. So all our
 * processes take turns, and pause first. The transaction puts the reader itself into the copy, which shows whether that
 * is new.
 */
const BEFORE_READING = [
  "DO GET_LOCK('quorate reads lock waits', 2), SLEEP(0.11)",
  "START TRANSACTION WITH CONSISTENT SNAPSHOT",
];
const DENIED = ["ER_SPECIFIC_ACCESS_DENIED_ERROR", "ER_TABLEACCESS_DENIED_ERROR"];
const NO_PRIVILEGE =
  "the user may not see who waits for a row: run quorate schema transactions --grant again, which grants PROCESS";
/** How long we wait before we try a reading again that the server has denied. */
const DENIED_MS = 60_000;

type Query = (...statements: readonly string[]) => Promise<readonly Record<string, unknown>[]>;

/** A note is a user lock. The server cannot list those, but it tells who holds the lock of a given name. */
export class MariaDbWaits implements WaitReader {
  private readonly query: Query;
  private deniedUntilMs = 0;
  private isMariaDb: boolean | undefined;

  /** @param query - Runs statements in one session, and returns the rows of the last. */
  constructor(query: Query) {
    this.query = query;
  }

  async lockWaits(): Promise<LockWaits> {
    const hidden = (await this.query(HIDDEN_WAITS)).map(({ id }) => String(id));
    if (performance.now() < this.deniedUntilMs || !(await this.hasRowWaits())) return { locks: [], hidden };
    try {
      return { locks: await this.rowWaits(), hidden };
    } catch (error) {
      if (!hasCause(error, ...DENIED)) throw error;
      this.deniedUntilMs = performance.now() + DENIED_MS;
      return { locks: [], hidden, obstacle: NO_PRIVILEGE };
    }
  }

  async holdersOf(notes: readonly string[]): Promise<readonly (readonly [string, string])[]> {
    const each = notes.map((note, index) => `SELECT ${index} AS note, IS_USED_LOCK('${note}') AS id`);
    const rows = await this.query(each.join(" UNION ALL "));
    return rows.filter(({ id }) => id !== null).map(({ id, note }) => [String(id), notes[Number(note)]!]);
  }

  async mayBeWaiting(label: string): Promise<boolean> {
    if (await this.hasRowWaits()) return true;
    const sessions = await this.query("SHOW PROCESSLIST");
    return sessions.some(({ Info, State }) => String(Info).startsWith(label) && LOCK_STATE.test(String(State)));
  }

  private async hasRowWaits(): Promise<boolean> {
    return Number((await this.query(ROW_LOCK_WAITS))[0]?.["Value"]) !== 0;
  }

  /** Returns nothing if a foreign reader, such as a monitor, has kept InnoDB from renewing its copy. */
  private async rowWaits(): Promise<LockWaits["locks"]> {
    this.isMariaDb ??= (await this.query("SELECT 1 FROM DUAL WHERE version() LIKE '%MariaDB%'")).length > 0;
    const rows = await this.query(
      ...BEFORE_READING,
      `SELECT trx_mysql_thread_id AS waiter, NULL AS blocker FROM ${TRX} WHERE trx_query LIKE '%${randomUUID()}%'
        UNION SELECT w.trx_mysql_thread_id, b.trx_mysql_thread_id FROM ${BLOCKERS[this.isMariaDb ? "mariadb" : "mysql"]}`,
    );
    const waits = rows.filter(({ blocker }) => blocker !== null);
    return waits.length === rows.length ? [] : waits.map(({ waiter, blocker }) => [String(waiter), String(blocker)]);
  }
}

/**
 * Returns the statements of other Quorate transactions that may be waiting for this idle session's locks. An exact
 * answer takes over 100 ms, so we guess. If any session at all waits for a lock, we return all
 * running statements of Quorate transactions in the database.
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

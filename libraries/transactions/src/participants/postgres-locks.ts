/**
 * Lock handling for PostgreSQL branches: the lock that orders serializable transactions, and the queries that show who
 * waits for whom.
 */

import pg from "pg";

import type { WaitReader } from "./database-branch.ts";

/** Returns to the role of the login until the end of the transaction. */
export const AS_LOGIN = "SET LOCAL role TO DEFAULT";

/**
 * Takes a _ticket_ (Georgakopoulos, Rusinkiewicz and Sheth, _Using tickets to enforce the serializability of
 * multidatabase transactions_, 1994). A ticket forces a conflict between any two branches, so that the database orders
 * them as they commit.
 *
 * Our ticket is a table lock rather than a row update. `LOCK` takes no snapshot, so a branch that had to wait sees its
 * predecessor's commit, whereas an update would fail. The lock survives a crash together with its prepared branch, and
 * allows plain reads of the table.
 */
export const TAKE_TICKET = "LOCK quorate_tx.identity IN EXCLUSIVE MODE";

/**
 * Lists the locks with which a branch that has written nothing may guard data in other databases. A row lock counts as
 * a write, so these are its advisory locks and its explicit table locks. The ticket does not count, because each
 * database has its own. The query finds that table in the catalog, which the application's role may read too.
 */
export const GUARDING_LOCKS = `SELECT mode FROM pg_locks WHERE pid = pg_backend_pid() AND (locktype = 'advisory'
  OR locktype = 'relation' AND mode NOT IN ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock', 'SIReadLock')
  AND relation NOT IN (SELECT oid FROM pg_class WHERE relname = 'identity' AND relnamespace = 'quorate_tx'::regnamespace))`;

/**
 * Returns the arguments that name a transaction's claim (see `ResourceBranch.claim`) as an advisory lock. The first
 * number spells "quor", and keeps our locks apart from the application's. Claims are shared locks, so two transactions
 * with the same hash never wait for each other.
 */
export function claimKey(tx: string): string {
  return `1903521650, hashtext(${pg.escapeLiteral(tx)})`;
}

/**
 * Lists the statements that wait behind this session. It first clears the statistics snapshot, because within a
 * transaction the server would keep returning its first list of sessions. The application's role may not be allowed to
 * see the statements, so the query leaves that role within a savepoint.
 */
export const BLOCKED: string = `SAVEPOINT quorate_probe; ${AS_LOGIN}; SELECT pg_stat_clear_snapshot();
  WITH RECURSIVE waits AS (
    SELECT pid, query, pg_blocking_pids(pid) AS blockers FROM pg_stat_get_activity(NULL) WHERE wait_event_type = 'Lock'
  ), behind AS (
    SELECT pg_backend_pid() AS pid, '' AS query
    UNION SELECT waits.pid, waits.query FROM waits JOIN behind ON behind.pid = ANY(blockers)
  ) SELECT query FROM behind;
  ROLLBACK TO quorate_probe; RELEASE quorate_probe`;

const WAITING = "FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()";

/** A note is a comment in the last statement of its session. A role can read the statements of its own sessions. */
export function postgresWaits(rows: (text: string) => Promise<readonly Record<string, string>[]>): WaitReader {
  return {
    async lockWaits() {
      const found = await rows(`SELECT pid::text, unnest(pg_blocking_pids(pid))::text AS blocker ${WAITING}`);
      return { locks: found.map(({ pid, blocker }) => [pid!, blocker!]), hidden: [] };
    },
    async holdersOf(notes) {
      const found = await rows(
        "SELECT pid::text, query FROM pg_stat_activity WHERE query LIKE '/* quorate % waits at %'",
      );
      return found.flatMap(({ pid, query }) =>
        notes.filter((note) => query!.includes(note)).map((note) => [pid!, note] as const),
      );
    },
    mayBeWaiting: async (label) => (await rows(`SELECT ${WAITING} AND query LIKE '${label}%'`)).length > 0,
  };
}

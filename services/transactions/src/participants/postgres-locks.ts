/**
 * Lock handling for PostgreSQL branches: the lock that orders serializable transactions, and the query for the
 * statements that a branch blocks.
 */

import pg from "pg";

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
 * Returns the arguments that name a transaction's claim (see `ResourceBranch.claim`) as an advisory lock. The first
 * number spells "quor", and keeps our locks apart from the application's. Claims are shared locks, so two transactions
 * with the same hash never wait for each other.
 */
export function claimKey(tx: string): string {
  return `1903521650, hashtext(${pg.escapeLiteral(tx)})`;
}

/**
 * Lists the statements that wait behind this session. It first clears the statistics snapshot, because within a
 * transaction the server would keep returning its first list of sessions. The application's role may not be allowed to see
 * the statements, so the query leaves that role within a savepoint.
 */
export const BLOCKED: string = `SAVEPOINT quorate_probe; ${AS_LOGIN}; SELECT pg_stat_clear_snapshot();
  WITH RECURSIVE waits AS (
    SELECT pid, query, pg_blocking_pids(pid) AS blockers FROM pg_stat_get_activity(NULL) WHERE wait_event_type = 'Lock'
  ), behind AS (
    SELECT pg_backend_pid() AS pid, '' AS query
    UNION SELECT waits.pid, waits.query FROM waits JOIN behind ON behind.pid = ANY(blockers)
  ) SELECT query FROM behind;
  ROLLBACK TO quorate_probe; RELEASE quorate_probe`;

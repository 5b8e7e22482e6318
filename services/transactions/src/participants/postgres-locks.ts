/**
 * Lock handling for PostgreSQL branches: the lock that orders serializable transactions, and the queries for a branch's
 * own locks and for the statements that it blocks.
 */

import pg from "pg";

import type { BlockedStatement } from "./database-branch.ts";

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

/** Returns a row if the session holds a lock that a plain read would not take. Every write takes such a lock. */
export const HELD_LOCKS = `SELECT FROM pg_locks WHERE pid = pg_backend_pid()
  AND locktype IN ('relation', 'advisory', 'transactionid') AND mode NOT IN ('AccessShareLock', 'SIReadLock') LIMIT 1`;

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
 * transaction the server would keep returning its first list of sessions.
 */
const BLOCKED = `SELECT pg_stat_clear_snapshot();
  WITH RECURSIVE waits AS (
    SELECT pid, query, pg_blocking_pids(pid) AS blockers FROM pg_stat_get_activity(NULL) WHERE wait_event_type = 'Lock'
  ), behind AS (
    SELECT pg_backend_pid() AS pid, '' AS query
    UNION SELECT waits.pid, waits.query FROM waits JOIN behind ON behind.pid = ANY(blockers)
  ) SELECT query FROM behind`;
/**
 * SQL that switches to the login role before we query for blocked statements, because the application's role may not be
 * allowed to see them. Rolling back to the savepoint restores the role, and keeps an error from aborting the
 * transaction.
 */
const ENTER = "SAVEPOINT quorate_probe; SET LOCAL ROLE NONE";
const LEAVE = "ROLLBACK TO quorate_probe; RELEASE quorate_probe";

/** Returns the statements that wait for this idle session's locks, either directly or queued behind other waiters. */
export async function blockedStatements(client: pg.ClientBase): Promise<readonly BlockedStatement[]> {
  if (client.getTransactionStatus() !== "T") return [];
  try {
    // For several statements the driver returns an array, which its types do not declare.
    const results = [await client.query<{ query: string }>(`${ENTER}; ${BLOCKED}; ${LEAVE}`)];
    return results
      .flat()
      .at(-3)!
      .rows.map(({ query }) => ({ text: query, isCertain: true }));
  } catch {
    await client.query(LEAVE);
    return [];
  }
}

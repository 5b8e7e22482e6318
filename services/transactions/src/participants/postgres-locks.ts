/** What a branch in PostgreSQL does about locks: its ticket, the statements that it blocks, and its release of them. */

import pg from "pg";

import type { BlockedStatement } from "./database-branch.ts";

/**
 * The ticket of Georgakopoulos, Rusinkiewicz and Sheth, _Using tickets to enforce the serializability of multidatabase
 * transactions_ (1994): a conflict between any two branches, so that the database orders them as they commit.
 *
 * It is a table lock and no row. `LOCK` takes no snapshot, so a branch that has waited sees its predecessor's commit,
 * where an update would fail. The lock survives a crash with its prepared branch, and allows plain reads of the table.
 */
export const TAKE_TICKET = "LOCK quorate_identity IN EXCLUSIVE MODE";

/** Within a transaction, the server repeats its first list of sessions unless that is cleared. */
const BLOCKED = `SELECT pg_stat_clear_snapshot();
  WITH RECURSIVE waits AS (
    SELECT pid, query, pg_blocking_pids(pid) AS blockers FROM pg_stat_get_activity(NULL) WHERE wait_event_type = 'Lock'
  ), behind AS (
    SELECT pg_backend_pid() AS pid, '' AS query
    UNION SELECT waits.pid, waits.query FROM waits JOIN behind ON behind.pid = ANY(blockers)
  ) SELECT query FROM behind`;
/** Another role may not see the statements. The savepoint restores the role, and keeps an error from the transaction. */
const ENTER = "SAVEPOINT quorate_probe; SET LOCAL ROLE NONE";
const LEAVE = "ROLLBACK TO quorate_probe; RELEASE quorate_probe";

/** The statements that wait for a lock of this idle session, directly or behind others. */
export async function blockedStatements(
  client: pg.ClientBase,
): Promise<readonly BlockedStatement[]> {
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

/**
 * Ends the open transaction of the session, and runs a statement that is not allowed within one. Both are sent as one
 * request of the extended protocol, so a pooler does not take the connection away in between.
 */
export function afterRollback(client: pg.ClientBase, text: string): Promise<unknown> {
  const query = new pg.Query({ text, queryMode: "extended" } as pg.QueryConfig); // The types omit the mode.
  const submit = query.submit.bind(query);
  query.submit = (connection) => {
    connection.stream.cork();
    connection.parse({ name: "", text: "ROLLBACK", types: [] }, true);
    connection.bind({}, true);
    connection.execute({}, true);
    submit(connection);
    connection.stream.uncork();
  };
  return new Promise((resolve, reject) => {
    client.query(query).on("end", resolve).on("error", reject);
  });
}

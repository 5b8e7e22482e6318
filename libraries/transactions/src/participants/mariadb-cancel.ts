/** Cancels a running statement in MariaDB or MySQL. */

import { createConnection, type RowDataPacket } from "mysql2/promise";

import { CANCEL_MS, type ParticipantOptions, withPassword } from "./participant.ts";

/**
 * Sends `KILL` for a session, which a user may do for their own sessions without any privilege. It opens a new
 * connection, because all of the pool's connections may be waiting for that session's locks.
 *
 * After a failover, or behind a load balancer, that connection may reach another server, where the session's ID belongs
 * to somebody else. So we look the ID up by asking who holds `sessionLock`. On another server nobody does, and nothing
 * is killed.
 * @param sessionLock - The name of a user lock that only this session holds.
 */
export async function cancelInMariaDb(options: ParticipantOptions, sessionLock: string): Promise<void> {
  const password = (await options.newPassword?.()) ?? options.password;
  const uri = withPassword(options.url, password);
  const connection = await createConnection({ uri, connectTimeout: CANCEL_MS });
  // The query below reports a lost connection.
  connection.on("error", () => {});
  try {
    const holder = { sql: "SELECT IS_USED_LOCK(?) AS id", timeout: CANCEL_MS };
    const [[row]] = await connection.query<RowDataPacket[]>(holder, [sessionLock]);
    const id = Number(row?.["id"]);
    if (id > 0) await connection.query({ sql: `KILL ${id}`, timeout: CANCEL_MS });
    await connection.end();
  } finally {
    connection.destroy();
  }
}

/** Cancels a running statement in MariaDB or MySQL. */

import { createConnection } from "mysql2/promise";

import { CANCEL_MS, type ParticipantOptions, withPassword } from "./participant.ts";

/**
 * Sends `KILL QUERY` for a session, which a user may do for their own sessions without any privilege. It opens a new
 * connection, because all of the pool's connections may be waiting for that session's locks.
 */
export async function cancelInMariaDb(
  options: ParticipantOptions,
  threadId: number,
): Promise<void> {
  const password = (await options.newPassword?.()) ?? options.password;
  const uri = withPassword(options.url, password);
  const connection = await createConnection({ uri, connectTimeout: CANCEL_MS });
  // The query below reports a lost connection.
  connection.on("error", () => {});
  try {
    await connection.query({ sql: `KILL QUERY ${threadId}`, timeout: CANCEL_MS });
    await connection.end();
  } finally {
    connection.destroy();
  }
}

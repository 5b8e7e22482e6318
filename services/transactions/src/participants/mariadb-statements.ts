/** Builds and sends our own statements around a branch in MariaDB or MySQL, in as few round trips as the server allows. */

import type { PoolConnection } from "mysql2/promise";

import type { BranchLimits } from "./participant.ts";

/**
 * Runs statements in order, and stops at the first error. MariaDB takes them all in one compound statement. MySQL has no
 * such statement, and the driver's `multipleStatements` is no alternative: it would also apply to the application's
 * queries, where it makes SQL injection worse.
 */
export async function runAll(connection: PoolConnection, statements: readonly string[]): Promise<void> {
  if (isMariaDb(connection)) await connection.query(`BEGIN NOT ATOMIC ${statements.join("; ")}; END`);
  else for (const statement of statements) await connection.query(statement);
}

/**
 * Returns the statements that configure a session for a branch.
 * @param sessionLock - A unique name. The session takes a user lock of that name, by which mariadb-cancel.ts finds it.
 */
export function branchSettings(
  connection: PoolConnection,
  { lockMs, idleMs, level }: BranchLimits,
  sessionLock: string,
): readonly string[] {
  // With `wait_timeout`, the server closes the session of a client that hangs, and rolls back its branch unless it is
  // prepared.
  const limits = `SET SESSION autocommit = 1, wait_timeout = ${seconds(idleMs)}, innodb_lock_wait_timeout = ${seconds(lockMs)}, @quorate = GET_LOCK('${sessionLock}', 0)`;
  // Set the character set again, because resetting a MySQL session changes it to the server's default. MariaDB does not
  // need this, and skips the part that is marked for MySQL 8.
  const charset = connection.config.charsetNumber;
  const all = `${limits} /*!80000 , character_set_client = ${charset}, character_set_results = ${charset}, collation_connection = ${charset} */`;
  return level === undefined ? [all] : [all, `SET SESSION TRANSACTION ISOLATION LEVEL ${level}`];
}

export function seconds(ms: number): number {
  return Math.max(1, Math.ceil(ms / 1000));
}

/**
 * Whether the server's greeting names MariaDB. False does not prove that it is MySQL, because a proxy in front of
 * MariaDB may greet as MySQL.
 */
function isMariaDb({ connection }: PoolConnection): boolean {
  // The driver's types omit the server's greeting.
  const core = connection as { readonly _handshakePacket?: { readonly serverVersion: string } } | undefined;
  const { _handshakePacket: greeting } = core ?? {};
  return greeting?.serverVersion.includes("MariaDB") === true;
}

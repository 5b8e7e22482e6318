/**
 * The state of a MariaDB or MySQL session. We reset the session after each branch, because a trigger or a stored function
 * may have left anything in it. A reset also drops what the server has set at the login, so each branch sets that again.
 */

import type { Socket } from "node:net";

import type { PoolConnection, RowDataPacket } from "mysql2/promise";

import { type Level, levelIn } from "./database-branch.ts";
import { destroyAfter } from "./participant.ts";

/** The state of a session that has just logged in. */
export interface Login {
  readonly isMariaDb: boolean;
  readonly level: Level;
  /** The name of the variable for the isolation level, which differs between the servers. */
  readonly levelVariable: string;
  /** Whether the server fails a transaction that locks a row which has changed since its snapshot, as MariaDB 11.6 does. */
  readonly checksSnapshots: boolean;
  /** The server's own limits, in seconds. */
  readonly lockSeconds: number;
  readonly idleSeconds: number;
  /** The assignments that restore what a reset drops, such as the character set and the settings of `init_connect`. */
  readonly assignments: readonly string[];
  /** The SQL for the values that `DEFAULT` would not restore, by the variable's name in capitals. */
  readonly values: ReadonlyMap<string, string>;
  /** The statements that return to the role of the login. A reset does not do that. */
  readonly setRole: readonly string[];
}

interface Core {
  /** The flags of the server's last answer. */
  serverStatus: number;
  query(sql: string, callback: (error: unknown) => void): void;
  reset(callback: (error: unknown) => void): void;
}

/** The variables that the driver sets at the login. Their defaults differ even where a reset keeps them. */
const CHARACTER_SET = /^(character_set_(client|results)|collation_connection)$/;

/** Notes the state of a new session, and resets it. Comparing its variables before and after shows what a reset drops. */
export async function loginOf(connection: PoolConnection): Promise<Login> {
  const rows = async (sql: string) => (await connection.query<RowDataPacket[]>({ sql, rowsAsArray: true }))[0];
  const variables = async (scope: string) =>
    new Map((await rows(`SHOW ${scope} VARIABLES`)).map((row) => [String(row[0]), String(row[1])]));
  const before = await variables("SESSION");
  // No server lists its user variables for every user, so we take their names from the statement that may have set them.
  const users = [...new Set(before.get("init_connect")?.match(/(?<![@\w])@\w+/g))];
  const [role, ...values] = Object.values((await rows(`SELECT ${["current_role()", ...users].join()}`))[0]!);
  await connection.reset();
  const [after, global] = [await variables("SESSION"), await variables("GLOBAL")];
  // In MySQL, `SHOW` has raised the counters that tell whether a branch has written.
  await connection.reset();
  const settable = [...before].filter(([name]) => global.has(name) && !/^gtid_|_database$/.test(name));
  const dropped = settable.filter(([name, value]) => value !== after.get(name) || CHARACTER_SET.test(name));
  // MySQL takes `DEFAULT` as `OFF` for some switches, among them `foreign_key_checks`.
  const changed = settable.filter(([name, value]) => value !== global.get(name) || value === "ON");
  const literal = (value: string): string => (/^[\d.]+$/.test(value) ? value : connection.escape(value));
  const isMariaDb = before.get("version")!.includes("MariaDB");
  const levelVariable = before.has("transaction_isolation") ? "transaction_isolation" : "tx_isolation";
  return {
    isMariaDb,
    level: levelIn(before.get(levelVariable)!)!,
    levelVariable,
    checksSnapshots: before.get("innodb_snapshot_isolation") === "ON",
    lockSeconds: Number(before.get("innodb_lock_wait_timeout")),
    idleSeconds: Number(before.get("wait_timeout")),
    assignments: [
      ...dropped.map(([name, value]) => `${name} = ${literal(value)}`),
      ...users.map((name, index) => `${name} = ${connection.escape(values[index])}`),
    ],
    values: new Map(changed.map(([name, value]) => [name.toUpperCase(), literal(value)])),
    setRole: isMariaDb
      ? [`SET ROLE ${role === null ? "NONE" : connection.escapeId(String(role))}`]
      : // MySQL reports its roles as a quoted list. After `SET ROLE NONE`, version 8.0.19 denies access to the current
        // database until that is chosen again.
        [`SET ROLE ${String(role)}`, `USE ${connection.escapeId(connection.config.database!)}`],
  };
}

/**
 * Resets the session and returns its connection to the pool. The pool's own reset has no time limit.
 * @param setRole - Statements to run first.
 */
export async function giveBack(
  connection: PoolConnection,
  limitMs: number,
  setRole: readonly string[] = [],
): Promise<void> {
  const timer = destroyAfter(socketOf(connection.connection), limitMs);
  try {
    for (const sql of setRole) await execute(connection, sql);
    await new Promise((resolve, reject) =>
      coreOf(connection).reset((error) => (error ? reject(error) : resolve(error))),
    );
    connection.release();
  } catch {
    connection.destroy();
  } finally {
    clearTimeout(timer);
  }
}

/** Runs a statement of ours. The driver's promise interface would capture a stack trace for it, which is slow. */
export function execute(connection: PoolConnection, sql: string): Promise<void> {
  return new Promise((resolve, reject) =>
    coreOf(connection).query(sql, (error) => (error ? reject(error) : resolve())),
  );
}

/** Returns the driver's connection with callbacks, with members that its types omit. */
export function coreOf({ connection }: PoolConnection): Core {
  return connection as unknown as Core;
}

export function socketOf(connection: object): Socket {
  // The driver's type declarations omit `stream`.
  return (connection as { readonly stream: Socket }).stream;
}

export function seconds(ms: number): number {
  return Math.max(1, Math.ceil(ms / 1000));
}

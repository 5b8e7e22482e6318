/**
 * The tables that Quorate keeps in each database. They have a schema of their own, because migration tools drop the
 * tables that they do not know from the application's schema, and commit decisions would be lost with them.
 *
 * - `branches` holds the marker rows, which record the branches that have committed. `state` is `follows` if the branch
 *   followed a decision stored elsewhere, and `decides` if the row is the decision for all branches. A `refused` row
 *   prevents a branch from ever committing.
 * - `identity` holds the database's identity (see identity.ts). It is a separate table because recovery must be able to
 *   connect while `branches` is locked. The first client inserts the row, so that two databases that ran the same
 *   migration still have different identities.
 * - `keys` holds the idempotency keys. Each database has all of them (see key-tables.ts).
 * - `versions` lists the versions that the tables have reached, in MariaDB and MySQL only. In PostgreSQL, a function
 *   returns the version.
 */

import { messageOf } from "@quorate/kernel";
import { partStatements, schemaAdvice, type Tables, versionFault } from "@quorate/postgres";

import { ParticipantError } from "./participant.ts";

/** Our schema in PostgreSQL. */
export const POSTGRES_SCHEMA = "quorate_tx";

const KEY_COLUMNS = "digest varchar(64) PRIMARY KEY, tx varchar(64) NOT NULL";
const PRIVILEGES = "SELECT, INSERT, UPDATE, DELETE";

export const TRANSACTION_TABLES: Tables = {
  part: "transactions",
  schema: POSTGRES_SCHEMA,
  version: 1,
  statements: postgresStatements(),
  inMySql: (url, user) => mariaDbStatements(mariaDbSchema("schema", url), user),
};

/** Returns the statements that create these tables in the database at `url`, and let `role` use them. */
export function schemaStatements(url: string, role?: string): readonly string[] {
  return partStatements([TRANSACTION_TABLES], TRANSACTION_TABLES.part, url, role);
}

/**
 * Returns the quoted name of our schema in MariaDB or MySQL. A schema is a database there, so `shop` gets the neighbour
 * `quorate_shop`.
 * @throws TypeError if the address names no database
 */
export function mariaDbSchema(participant: string, url: string): string {
  const database = decodeURIComponent(new URL(url).pathname.slice(1));
  if (database !== "") return quoted("`", `quorate_${database}`);
  throw new TypeError(`${participant}: its address must name a database, as in mysql://db2/shop`);
}

/** Builds the error for a role that can neither use our tables nor create them. It names the command that helps. */
export function schemaError(participant: string, address: string, cause: unknown): ParticipantError {
  const { protocol, host, pathname, username } = new URL(address);
  const role = decodeURIComponent(username) || "ROLE";
  const advice = schemaAdvice(TRANSACTION_TABLES.part, `${protocol}//ADMIN@${host}${pathname}`, role);
  const original = cause instanceof ParticipantError ? (cause.cause ?? cause) : cause;
  const reason = `${advice} (${messageOf(original)})`;
  return new ParticipantError(participant, reason, cause);
}

/**
 * Whether an instance that has found this version in MariaDB or MySQL must run our statements. The rules are those of
 * `firstUseStatement` for PostgreSQL.
 * @param found - 0 if the tables are missing.
 * @throws ParticipantError if the version is neither ours nor its neighbour
 */
export function needsUpgrade(participant: string, schema: string, found: number): boolean {
  const { version } = TRANSACTION_TABLES;
  if (found > 0 && Math.abs(found - version) > 1)
    throw new ParticipantError(participant, versionFault(schema, found, version));
  return found < version;
}

/**
 * Returns those of a migration's statements that may run on this version in MariaDB or MySQL. As in PostgreSQL, the
 * tables of the next version stay as they are, and only the privileges are granted.
 * @throws ParticipantError if the version is later than that
 */
export function statementsFor(
  participant: string,
  schema: string,
  found: number,
  statements: readonly string[],
): readonly string[] {
  const { version } = TRANSACTION_TABLES;
  if (found > version + 1) throw new ParticipantError(participant, versionFault(schema, found, version));
  return found > version ? statements.filter((statement) => /^(\/\*!\d+ )?GRANT /.test(statement)) : statements;
}

function postgresStatements(): readonly string[] {
  const schema = POSTGRES_SCHEMA;
  return [
    `CREATE TABLE IF NOT EXISTS ${schema}.branches (
  branch text COLLATE "C" CONSTRAINT quorate_branches_pkey PRIMARY KEY,
  state text NOT NULL,
  at timestamptz NOT NULL DEFAULT now())`,
    `CREATE TABLE IF NOT EXISTS ${schema}.identity (id text PRIMARY KEY)`,
    // The index on `at` is declared as a constraint, because a repeated `CREATE INDEX IF NOT EXISTS` locks the table.
    `CREATE TABLE IF NOT EXISTS ${schema}.keys (
  ${KEY_COLUMNS},
  at timestamptz NOT NULL DEFAULT now(), UNIQUE (at, digest))`,
    `GRANT USAGE ON SCHEMA ${schema} TO PUBLIC`,
    `GRANT SELECT ON ${schema}.identity TO PUBLIC`,
  ];
}

function mariaDbStatements(schema: string, user: string | undefined): readonly string[] {
  const tables = [
    `CREATE DATABASE IF NOT EXISTS ${schema}`,
    `CREATE TABLE IF NOT EXISTS ${schema}.branches (
  branch varchar(128) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY,
  state varchar(8) NOT NULL,
  at timestamp NOT NULL DEFAULT current_timestamp) ENGINE=InnoDB`,
    `CREATE TABLE IF NOT EXISTS ${schema}.identity (
  one int PRIMARY KEY DEFAULT 1, id char(36) CHARACTER SET ascii NOT NULL) ENGINE=InnoDB`,
    `CREATE TABLE IF NOT EXISTS ${schema}.keys (
  ${KEY_COLUMNS},
  at timestamp NOT NULL DEFAULT current_timestamp, INDEX (at)) ENGINE=InnoDB`,
    // These two come last, because the statements are no transaction here. An upgrade that was interrupted is then
    // repeated.
    `CREATE TABLE IF NOT EXISTS ${schema}.versions (version int PRIMARY KEY) ENGINE=InnoDB`,
    `INSERT IGNORE INTO ${schema}.versions VALUES (${TRANSACTION_TABLES.version})`,
  ];
  if (user === undefined) return tables;
  const [, name = user, host = "%"] = /^(.+)@([^@]+)$/.exec(user) ?? [];
  const account = `${quoted("`", name)}@${quoted("`", host)}`;
  return [
    ...tables,
    ...["branches", "identity", "keys"].map((table) => `GRANT ${PRIVILEGES} ON ${schema}.${table} TO ${account}`),
    `GRANT SELECT ON ${schema}.versions TO ${account}`,
    // Only MySQL has this privilege and executes the comment. MariaDB lets every user list prepared branches.
    `/*!80000 GRANT XA_RECOVER_ADMIN ON *.* TO ${account} */`,
    // The search for deadlocks across databases needs to see who waits for whom.
    `GRANT PROCESS ON *.* TO ${account}`,
    `/*!80000 GRANT SELECT ON performance_schema.data_lock_waits TO ${account} */`,
  ];
}

function quoted(mark: string, name: string): string {
  return mark + name.replaceAll(mark, mark + mark) + mark;
}

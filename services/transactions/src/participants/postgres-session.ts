/** What a branch must know about its PostgreSQL session, and the statements with which it keeps units apart there. */

import { type Level, levelIn } from "./database-branch.ts";
import type { BranchLimits } from "./participant.ts";

/** The state of a session that has just logged in. */
export interface SessionFacts {
  readonly level: Level;
  /** The role of the login, as an SQL literal. */
  readonly role: string;
  /** The place of the server's `synchronous_commit` among the {@link DURABILITIES}. */
  readonly durability: number;
  /** The server's own limits for this role and connection, in milliseconds. 0 means no limit. */
  readonly lockMs: number;
  readonly idleMs: number;
  readonly hasUserTimeout: boolean;
  /** Whether the connection leads through a pooler, which announces a process id of its own at the login. */
  readonly isPooled: boolean;
  /** The statements that take back all settings except the role, whatever has made them, and remove cursors and temporary tables. */
  readonly reset: readonly string[];
  /** Whether the database has deferrable constraints or triggers, and whether any of them is `INITIALLY IMMEDIATE`. */
  readonly deferrable: "none" | "deferred" | "immediate";
}

/** The values of `synchronous_commit`, from the weakest to the strictest. */
export const DURABILITIES: readonly string[] = ["off", "local", "remote_write", "on", "remote_apply"];

/** PgBouncer gives a server connection these settings of our login with `SET`, so `RESET ALL` would take them back too. */
const POOLER_SETTINGS = ["client_encoding", "datestyle", "timezone", "standard_conforming_strings", "application_name"];

const inMs = (name: string): string => `(extract(epoch FROM current_setting('${name}')::interval) * 1000)::text`;
/** Reads the {@link SessionFacts}. All columns are text, because the application may have replaced the driver's parsers. */
export const FACTS: string = `SELECT current_setting('default_transaction_isolation') AS level,
  ${inMs("lock_timeout")} AS lock, ${inMs("idle_in_transaction_session_timeout")} AS idle,
  ${POOLER_SETTINGS.map((name) => `quote_literal(current_setting('${name}')) AS ${name}`).join()},
  quote_literal(current_user) AS role, current_setting('synchronous_commit') AS durability,
  current_setting('server_version_num') AS version, pg_backend_pid()::text AS pid,
  (SELECT bool_and(condeferred)::text FROM pg_constraint WHERE condeferrable) AS deferred`;

/** Fires the deferred triggers and checks the deferred constraints, as a `COMMIT` would. */
export const FIRE_DEFERRED = "SET CONSTRAINTS ALL IMMEDIATE";
/** Returns to the role of the login. `RESET ALL` does not do that. */
export const RESET_ROLE: readonly string[] = ["RESET SESSION AUTHORIZATION", "RESET ROLE"];
/** Fails if a temporary table has the name of a lasting one, which later statements would reach once it is removed. */
export const CHECK_HIDDEN_TABLES = `DO $$ BEGIN IF EXISTS (
  SELECT FROM pg_catalog.pg_class own JOIN pg_catalog.pg_class other USING (relname)
  WHERE own.relnamespace = pg_my_temp_schema() AND own.relkind IN ('r', 'p', 'v') AND other.relpersistence <> 't')
  THEN RAISE 'within run(), a temporary table ends with its transaction, so it must not have the name of another table';
  END IF; END $$`;
/**
 * `SET CONSTRAINTS` cannot return to the declared modes. So a later unit defers all constraints, and this statement then
 * makes those immediate again that are declared so. It reads the catalog, so it is sent only where there are any.
 */
export const INITIALLY_IMMEDIATE = `DO $$ BEGIN EXECUTE coalesce((
  SELECT 'SET CONSTRAINTS ' || string_agg(DISTINCT format('%s.%I', connamespace::regnamespace, conname), ', ') || ' IMMEDIATE'
  FROM pg_constraint WHERE condeferrable AND NOT condeferred AND has_schema_privilege(connamespace, 'USAGE')
    AND NOT pg_is_other_temp_schema(connamespace)), ''); END $$`;

export function factsOf(row: Readonly<Record<string, string | null>>, announcedPid: unknown): SessionFacts {
  const isPooled = Number(row["pid"]) !== announcedPid;
  const again = isPooled ? POOLER_SETTINGS.map((name) => `SET ${name} = ${row[name]}`) : [];
  return {
    level: levelIn(row["level"]!)!,
    role: row["role"]!,
    durability: DURABILITIES.indexOf(row["durability"]!),
    lockMs: Number(row["lock"]),
    idleMs: Number(row["idle"]),
    hasUserTimeout: Number(row["version"]) >= 120_000,
    isPooled,
    reset: ["RESET ALL", ...again, "CLOSE ALL", "DISCARD TEMP"],
    deferrable: row["deferred"] === null ? "none" : row["deferred"] === "true" ? "deferred" : "immediate",
  };
}

/**
 * Returns the statements that reset a session for its next branch, once it has the role of its login.
 * @param mayBeStandby - Makes the last statement return a row only on a primary.
 */
export function cleanUp({ reset }: SessionFacts, mayBeStandby = false): readonly string[] {
  const condition = mayBeStandby ? " WHERE NOT pg_is_in_recovery()" : "";
  return ["DEALLOCATE ALL", ...reset, `SELECT pg_advisory_unlock_all()${condition}`];
}

/** Returns the statements that set a branch's time limits. They leave a stricter limit of the server alone. */
export function limitsOf(facts: SessionFacts, { lockMs, idleMs }: BranchLimits): readonly string[] {
  const limits = [];
  if (facts.lockMs === 0 || facts.lockMs > lockMs) limits.push(`SET LOCAL lock_timeout = ${lockMs}`);
  if (facts.idleMs === 0 || facts.idleMs > idleMs)
    limits.push(`SET LOCAL idle_in_transaction_session_timeout = ${idleMs}`);
  // The idle timeout does not apply while a session receives a query or sends a result. Only TCP keepalives detect a dead
  // link then. TCP sends none while data is unacknowledged, so that case needs its own timeout.
  limits.push(`SET LOCAL tcp_keepalives_idle = ${Math.ceil(idleMs / 1000)}`, "SET LOCAL tcp_keepalives_interval = 1");
  if (facts.hasUserTimeout) limits.push(`SET LOCAL tcp_user_timeout = ${idleMs}`);
  return limits;
}

/** Returns the statement that raises `synchronous_commit` to one of the {@link DURABILITIES}, unless it is stricter already. */
export function atLeastAsDurable(durability: number): string {
  const weaker = DURABILITIES.slice(0, durability).map((each) => `'${each}'`);
  return `SELECT set_config('synchronous_commit', '${DURABILITIES[durability]}', false)
    WHERE current_setting('synchronous_commit') IN (${weaker.join()})`;
}

/** Returns the place among the {@link DURABILITIES} that a statement asks for, or 0 if it asks for none. */
export function durabilityIn(sql: string): number {
  const value = /synchronous_commit\W+(?:TO\W+)?(?:E')?(\w+)/i.exec(sql)?.[1]!.toLowerCase();
  return Math.max(0, DURABILITIES.indexOf(value?.replace(/^(true|yes|1)$/, "on") ?? ""));
}

/**
 * Returns a statement that fails if the session has left the role of its login. Plain SQL can raise an error only through a
 * failing cast, and a `DO` block would cost three times as much.
 */
export function checkRole({ role }: SessionFacts): string {
  const reason =
    "within run(), a role that a function sets ends with its statement: use SET ROLE, or call the function in the transaction that needs the role ";
  return `SELECT WHERE CASE WHEN current_user <> ${role} THEN ('${reason}' || current_user)::int = 0 END`;
}

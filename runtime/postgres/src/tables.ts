/**
 * The one way in which Quorate's parts create and upgrade their tables and grant their use, whether at first use or in
 * a team's migration.
 *
 * During a rolling deployment, two releases use the same tables. So tables of version N serve the releases that were
 * built for N and for N - 1. The first instance of the newer release upgrades them in one transaction, and an older
 * release never changes them back. README.md lists what a new version has to observe.
 */

/** The tables of one part of Quorate. */
export interface Tables {
  /** The part's name in `quorate schema`, such as `client`. */
  readonly part: string;
  /**
   * The part's own schema, because migration tools drop the tables that they do not know from the application's. It is
   * never plain `quorate`, because a role of that name would have it in its search path.
   */
  readonly schema: string;
  /**
   * The version of the layout, which `SCHEMA.version()` returns in the database. Raise it with every change to
   * `statements`.
   */
  readonly version: number;
  /** How many earlier versions' releases these tables serve. It must match the part's `callChecks`. Default 1. */
  readonly earlierVersions?: number;
  /**
   * The statements that bring an empty schema, or one of any earlier version, to this version. They must be safe to
   * repeat while the tables are in use, and lock no table that they do not change.
   */
  readonly statements: readonly string[];
  /** Returns all statements for MySQL and MariaDB, if the part also runs on those. */
  readonly inMySql?: (url: string, user: string | undefined) => readonly string[];
}

/** The SQLSTATE with which a part's function tells a newer release to upgrade the tables. */
export const OUTDATED = "QR002";

/** The advisory lock with which instances that start together take turns. Its bytes spell "QUOR". */
const MIGRATION_LOCK = 0x51554f52;
/** The dollar quote around a whole migration. */
const QUOTE = "$quorate$";
/**
 * How long an upgrade waits for a table that another transaction uses. All later statements on that table queue behind
 * it, including the renewals of locks, so it must give way quickly. This is also below `deadlock_timeout`, so that no
 * client is a deadlock's victim.
 */
const TABLE_WAIT = "100ms";
/** How often a migration tries to get its tables, and the pause in seconds between two attempts. */
const MIGRATION = { attempts: 20, pause: 0.25 };
const PRIVILEGES = [
  "USAGE ON",
  "SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN",
  "USAGE, UPDATE ON ALL SEQUENCES IN",
  "EXECUTE ON ALL FUNCTIONS IN",
];

/** Returns why a release cannot use the tables that it has found. The versions may be placeholders of SQL's `RAISE`. */
export function versionFault(schema: string, found: number | "%", own: number | "%"): string {
  return `the tables in ${schema} have version ${found}, but this release of Quorate is built for version ${own}, and only neighbouring versions work together: deploy one version after the other, or stop the older instances and run quorate schema of the newer release`;
}

/**
 * Returns the statement with which an instance creates or upgrades a part's tables at its first use. It needs no
 * privilege and takes no lock if there is nothing to do. It refuses to skip a version, because that would lock out the
 * instances that are still running.
 */
export function firstUseStatement(tables: Tables): string {
  const { schema, version, earlierVersions = 1 } = tables;
  return block(tables, [
    `IF ${versionIn(schema)} IN (${version}, ${version + 1}) THEN RETURN; END IF`,
    // If the upgrade cannot get its tables, the instances fail and retry, instead of each occupying a session in this
    // queue.
    "PERFORM set_config('lock_timeout', '2s', true)",
    ...lockMigrations(tables),
    `IF former BETWEEN 1 AND ${version - earlierVersions - 1} THEN RAISE '${versionFault(schema, "%", version)}', former; END IF`,
    `IF former < ${version} THEN\n${upgrade(tables, 1)};\nEND IF`,
  ]);
}

/**
 * Tells a role that can neither use a part's tables nor create them which command helps.
 * @param adminUrl - The database's address, with `ADMIN` in place of the login.
 */
export function schemaAdvice(part: string, adminUrl: string, role: string): string {
  const command = `quorate schema ${part} ${adminUrl} --grant ${role} --apply`;
  return `Quorate's tables are missing or need an upgrade, or the user lacks a privilege on them: run ${command}, or leave out --apply to print the SQL for a migration`;
}

/**
 * Returns the statements of a migration, which creates or upgrades one part's tables in the database at `url`. They are
 * safe to repeat, and leave the tables of the next version as they are, so that a deployment can be rolled back.
 * @param role - A role that may then use the tables.
 * @throws TypeError for an unknown part, or a database on which that part does not run.
 */
export function partStatements(all: readonly Tables[], part: string, url: string, role?: string): readonly string[] {
  const tables = all.find((each) => each.part === part);
  // The message does not repeat the part, which may be an address that was given in the wrong place.
  if (tables === undefined) throw new TypeError(`the part must be one of: ${all.map((each) => each.part).join(", ")}`);
  if (role !== undefined && (typeof role !== "string" || role === "" || role.includes(QUOTE)))
    throw new TypeError("grant must be the name of a role");
  if (/^postgres(ql)?:/.test(url)) return [migration(tables, role)];
  if (tables.inMySql !== undefined && /^(mysql|mariadb):/.test(url)) return tables.inMySql(url, role);
  throw new TypeError(
    `only a postgres:${tables.inMySql ? " or mysql:" : ""} database has the tables of the part "${part}"`,
  );
}

function migration(tables: Tables, role: string | undefined): string {
  const grantee = role === undefined ? undefined : `"${role.replaceAll('"', '""')}"`;
  return block(tables, [
    ...lockMigrations(tables),
    `IF former <= ${tables.version} THEN\n${upgrade(tables, MIGRATION.attempts)};\nEND IF`,
    ...(grantee === undefined ? [] : PRIVILEGES.map((what) => `GRANT ${what} SCHEMA ${tables.schema} TO ${grantee}`)),
  ]);
}

/**
 * Wraps steps in one `DO` block, which always runs within one transaction. If a tool sent them separately and outside a
 * transaction, the lock that keeps other migrations out would be released after the first.
 */
function block({ part, version }: Tables, steps: readonly string[]): string {
  return `DO ${QUOTE}
-- Quorate's tables for the part "${part}", version ${version}.
DECLARE former int; users regrole[]; each_user regrole; own_timeout text := current_setting('lock_timeout');
BEGIN
${steps.join(";\n")};
PERFORM set_config('lock_timeout', own_timeout, true);
END ${QUOTE}`;
}

/**
 * Returns the steps that wait for other migrations, and then put the tables' version into `former`. It is 0 if there
 * are none.
 */
function lockMigrations({ schema, version }: Tables): readonly string[] {
  return [
    `PERFORM pg_advisory_xact_lock(${MIGRATION_LOCK})`,
    `former := ${versionIn(schema)}`,
    `IF former > ${version + 1} THEN RAISE '${versionFault(schema, "%", version)}', former; END IF`,
  ];
}

/**
 * Reads the version from its function's source. A call could use a cached definition from before the wait for another
 * migration.
 */
function versionIn(schema: string): string {
  return `coalesce((SELECT substring(prosrc FROM '[0-9]+')::int FROM pg_proc JOIN pg_namespace ON pg_namespace.oid = pronamespace
  WHERE nspname = '${schema}' AND proname = 'version'), 0)`;
}

/** Returns the steps that run a part's statements. A failed attempt releases all tables that it has locked. */
function upgrade({ schema, version, statements }: Tables, attempts: number): string {
  const grants = PRIVILEGES.map((what) => `  EXECUTE 'GRANT ${what} SCHEMA ${schema} TO ' || each_user;`);
  // We look before creating the schema, because `IF NOT EXISTS` needs the privilege to create one even if it exists.
  return `IF to_regnamespace('${schema}') IS NULL THEN CREATE SCHEMA ${schema}; END IF;
-- The roles that may write all tables of an earlier version also get what this version adds, or their running instances would fail.
users := ARRAY(WITH own AS (SELECT * FROM pg_class WHERE relnamespace = to_regnamespace('${schema}') AND relkind = 'r' AND former < ${version})
  SELECT grantee FROM own, aclexplode(coalesce(relacl, acldefault('r', relowner))) WHERE privilege_type = 'DELETE' AND grantee <> 0
  GROUP BY grantee HAVING count(DISTINCT own.oid) = (SELECT count(*) FROM own));
-- Running instances queue behind a statement that waits for a table, so give way quickly.
PERFORM set_config('lock_timeout', '${TABLE_WAIT}', true);
FOR attempt IN 1 .. ${attempts} LOOP BEGIN
${statements.join(";\n")};
CREATE OR REPLACE FUNCTION ${schema}.version() RETURNS int LANGUAGE sql AS 'SELECT ${version}';
EXIT;
EXCEPTION WHEN lock_not_available THEN
  IF attempt = ${attempts} THEN
    RAISE 'the tables in ${schema} cannot be upgraded while a long transaction, such as a dump, uses them: try again later' USING ERRCODE = 'lock_not_available';
  END IF;
  PERFORM pg_sleep(${MIGRATION.pause});
END; END LOOP;
FOREACH each_user IN ARRAY users LOOP
${grants.join("\n")}
END LOOP`;
}

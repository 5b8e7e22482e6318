/** The one way in which Quorate's parts create their tables and grant their use, whether at first use or in a team's migration. */

/** The tables of one part of Quorate. */
export interface Tables {
  /** The part's name in `quorate schema`, such as `client`. */
  readonly part: string;
  /**
   * The part's own schema, because migration tools drop the tables that they do not know from the application's. It is never plain
   * `quorate`, because a role of that name would have it in its search path.
   */
  readonly schema: string;
  /** The version of the layout, which `SCHEMA.version()` returns in the database. */
  readonly version: number;
  /** The statements that fill the schema. They must be safe to repeat while the tables are in use. */
  readonly statements: readonly string[];
  /** Returns all statements for MySQL and MariaDB, if the part also runs on those. */
  readonly inMySql?: (url: string, user: string | undefined) => readonly string[];
}

/** The advisory lock with which instances that start together take turns. Its bytes spell "QUOR". */
const CREATING = 0x51554f52;
/** The dollar quote around a whole migration. */
const QUOTE = "$quorate$";

/**
 * Returns the statements that create a part's tables. They are safe to repeat, and fail if the tables have another version.
 * @param role - A role that may then use the tables.
 */
export function tableStatements({ schema, version, statements }: Tables, role?: string): readonly string[] {
  // We look before creating the schema, because `IF NOT EXISTS` needs the privilege to create one even if it exists.
  const prologue = `DO $$ BEGIN
  PERFORM pg_advisory_xact_lock(${CREATING});
  IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '${schema}') THEN CREATE SCHEMA ${schema}; END IF;
  IF to_regprocedure('${schema}.version()') IS NULL THEN
    CREATE FUNCTION ${schema}.version() RETURNS int LANGUAGE sql AS 'SELECT ${version}';
  ELSIF ${schema}.version() <> ${version} THEN
    RAISE 'the tables in ${schema} have version %, but this release of Quorate needs version ${version}', ${schema}.version();
  END IF;
END $$`;
  if (role === undefined) return [prologue, ...statements];
  const grants = [
    "USAGE ON",
    "SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN",
    "USAGE, UPDATE ON ALL SEQUENCES IN",
    "EXECUTE ON ALL FUNCTIONS IN",
  ].map((what) => `GRANT ${what} SCHEMA ${schema} TO "${role.replaceAll('"', '""')}"`);
  return [prologue, ...statements, ...grants];
}

/**
 * Tells a role that can neither use a part's tables nor create them which command helps.
 * @param adminUrl - The database's address, with `ADMIN` in place of the login.
 */
export function schemaAdvice(part: string, adminUrl: string, role: string): string {
  const command = `quorate schema ${part} ${adminUrl} --grant ${role} --apply`;
  return `Quorate's tables are missing, or the user lacks a privilege on them: run ${command}, or leave out --apply to print the SQL for a migration`;
}

/**
 * Returns the statements that create one part's tables in the database at `url`.
 * @throws TypeError for an unknown part, or a database on which that part does not run.
 */
export function partStatements(all: readonly Tables[], part: string, url: string, role?: string): readonly string[] {
  const tables = all.find((each) => each.part === part);
  // The message does not repeat the part, which may be an address that was given in the wrong place.
  if (tables === undefined) throw new TypeError(`the part must be one of: ${all.map((each) => each.part).join(", ")}`);
  if (role !== undefined && (typeof role !== "string" || role === "" || role.includes(QUOTE)))
    throw new TypeError("grant must be the name of a role");
  if (/^postgres(ql)?:/.test(url)) return [asOneStatement(tableStatements(tables, role))];
  if (tables.inMySql !== undefined && /^(mysql|mariadb):/.test(url)) return tables.inMySql(url, role);
  throw new TypeError(
    `only a postgres:${tables.inMySql ? " or mysql:" : ""} database has the tables of the part "${part}"`,
  );
}

/**
 * Wraps a migration in one `DO` block, which always runs within one transaction. If a tool sent the statements separately
 * and outside a transaction, the lock that keeps other migrations out would be released after the first.
 */
function asOneStatement(statements: readonly string[]): string {
  return `DO ${QUOTE} BEGIN\n${statements.join(";\n")};\nEND ${QUOTE}`;
}

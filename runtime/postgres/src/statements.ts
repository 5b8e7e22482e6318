/** The pieces of SQL that the parts' tables and functions have in common. */

import { OUTDATED, versionFault } from "./tables.ts";

/**
 * Settings for a function that keep each statement on its index, because our tables can grow a thousandfold between two
 * runs of ANALYZE.
 */
export const FUNCTION_SETTINGS = `SET plan_cache_mode = force_generic_plan
  SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off`;

interface Statements {
  /** Returns the statement that creates a function. `comment` says what the function does. */
  readonly define: (comment: string, signature: string, body: string) => string;
  /**
   * Returns the statement that creates an index. A repeated `CREATE INDEX IF NOT EXISTS` would lock the table, so it
   * looks first.
   */
  readonly index: (name: string, definition: string) => string;
}

export function statementsIn(schema: string): Statements {
  return {
    define(comment, signature, body) {
      const lines = comment.replaceAll(/^ */gm, "-- ");
      return `${lines}\nCREATE OR REPLACE FUNCTION ${schema}.${signature} LANGUAGE plpgsql AS $$\n${body.replaceAll(/^ {4}/gm, "")} $$`;
    },
    index: (name, definition) =>
      `DO $$ BEGIN IF to_regclass('${schema}.${name}') IS NULL THEN\n  CREATE INDEX ${name} ON ${schema}.${definition};\nEND IF; END $$`,
  };
}

/**
 * Returns the first lines of the function that a part calls. They refuse a standby and a release that these tables do
 * not serve, and make the commit durable. The function needs the parameter `client_version`, and a text variable called
 * `ignored`.
 */
export function callChecks(schema: string, earlierVersions: number = 1): string {
  return `IF pg_is_in_recovery() THEN RAISE 'this server is a standby' USING ERRCODE = 'read_only_sql_transaction'; END IF;
      IF client_version > ${schema}.version() THEN
        RAISE 'the tables in ${schema} still have version %', ${schema}.version() USING ERRCODE = '${OUTDATED}';
      ELSIF client_version < ${schema}.version() - ${earlierVersions} THEN
        RAISE '${versionFault(schema, "%", "%")}', ${schema}.version(), client_version;
      END IF;
      -- These two settings must last until the commit, which those in the declaration of a function do not.
      IF current_setting('synchronous_commit') IN ('off', 'local') THEN ignored := set_config('synchronous_commit', 'on', true); END IF;
      IF current_setting('client_min_messages') = 'error' THEN ignored := set_config('client_min_messages', 'warning', true); END IF;`;
}

/**
 * Lets `CURRENT_TIMESTAMP` and its like follow virtual time in the schema that a `setup` function has created. Its
 * migrations reach the server without passing `time-keywords.ts`, so afterwards we redefine each object that
 * contains such a keyword.
 */

import { QuorateError } from "@quorate/calls";
import { messageOf } from "@quorate/kernel";
import type pg from "pg";

import { withVirtualTime } from "./time-keywords.ts";

/**
 * Lists the objects that contain expressions, each with the statement that would define it again. Columns' defaults are
 * missing because `clock.ts` has already replaced their keywords. Objects with lower ids than 16384 are built in.
 */
const DEFINITIONS = `
  SELECT pg_describe_object(class, oid, 0) AS name, sql FROM (
    SELECT tableoid, oid, pg_get_functiondef(oid) FROM pg_proc
      WHERE oid >= 16384 AND prokind IN ('f', 'p') AND pronamespace <> 'pg_catalog'::regnamespace
      AND prolang IN (SELECT oid FROM pg_language WHERE lanname IN ('sql', 'plpgsql'))
    UNION ALL SELECT tableoid, oid, format('CREATE OR REPLACE VIEW %s %s AS %s', oid::regclass,
        'WITH (' || array_to_string(reloptions, ', ') || ')', pg_get_viewdef(oid))
      FROM pg_class WHERE oid >= 16384 AND relkind IN ('v', 'm')
    UNION ALL SELECT tableoid, oid, regexp_replace(pg_get_ruledef(oid), '^CREATE', 'CREATE OR REPLACE')
      FROM pg_rewrite WHERE oid >= 16384 AND rulename <> '_RETURN'
    UNION ALL SELECT tableoid, oid, regexp_replace(pg_get_triggerdef(oid), '^CREATE', 'CREATE OR REPLACE')
      FROM pg_trigger WHERE tgqual IS NOT NULL AND tgparentid = 0
    UNION ALL SELECT tableoid, oid, format('ALTER POLICY %I ON %s %s %s', polname, polrelid::regclass,
        'USING (' || pg_get_expr(polqual, polrelid) || ')', 'WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')')
      FROM pg_policy
    UNION ALL SELECT tableoid, oid, format('ALTER %1$s DROP CONSTRAINT %2$I; ALTER %1$s ADD CONSTRAINT %2$I %3$s',
        CASE conrelid WHEN 0 THEN 'DOMAIN ' || contypid::regtype ELSE 'TABLE ' || conrelid::regclass END,
        conname, pg_get_constraintdef(oid))
      FROM pg_constraint WHERE oid >= 16384 AND contype = 'c' AND coninhcount = 0
    UNION ALL SELECT tableoid, oid, format('ALTER DOMAIN %s SET DEFAULT %s', oid::regtype, pg_get_expr(typdefaultbin, 0))
      FROM pg_type WHERE oid >= 16384 AND typdefaultbin IS NOT NULL
  ) AS objects (class, oid, sql) ORDER BY oid`;

/** @throws QuorateError `refused` with the name of an object that cannot be defined again */
export async function replaceKeywordsInSchema(client: pg.Client): Promise<void> {
  // The empty path makes the server qualify all names. The functions' bodies may rely on another, so skip their check.
  await client.query("BEGIN; SET LOCAL search_path = ''; SET LOCAL check_function_bodies = off");
  for (const { name, sql } of (await client.query<{ name: string; sql: string }>(DEFINITIONS)).rows) {
    const changed = withVirtualTime(sql);
    if (changed === sql) continue;
    await client.query(changed).catch((cause: unknown) => {
      const text = `simulate cannot let CURRENT_TIMESTAMP and its like follow virtual time in the ${name} (${messageOf(cause)}). Write now() there. If your code never reads the database's time, pass clock: "real" in the postgres option instead.`;
      throw new QuorateError("refused", text, "never", { cause });
    });
  }
  await client.query("COMMIT");
}

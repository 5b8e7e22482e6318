import assert from "node:assert/strict";
import { test } from "node:test";

import type { DatabaseType } from "../participants/keywords.ts";
import { classify, postgresChange, type Query } from "./statements.ts";

const TYPES = {
  begin: ["begin", "/* a */ BEGIN TRANSACTION ;", "START TRANSACTION READ ONLY, ISOLATION LEVEL SERIALIZABLE"],
  modes: ["set transaction isolation level read committed;", "SET LOCAL TRANSACTION READ ONLY"],
  commit: ["COMMIT;", "-- done\nend work"],
  rollback: ["ROLLBACK", "abort"],
  setting: ["SET search_path TO a, b", "SET a=on;SET TIME ZONE 'UTC';", "RESET ROLE"],
  unsupported: ["BEGIN; SELECT 1", "SELECT 1; START TRANSACTION"],
  query: [
    "ROLLBACK TO SAVEPOINT a",
    "COMMIT AND CHAIN",
    "COMMIT PREPARED 'a'",
    "SET LOCAL a = 1",
    "SET a = '--'; DELETE FROM items",
    "SELECT 'a; BEGIN'",
    "DO $$ BEGIN NULL; END $$",
  ],
};

test("statements are recognised in any spelling, and not within others", () => {
  for (const [type, texts] of Object.entries(TYPES)) {
    for (const sql of texts) assert.equal(classify("postgres", sql).type, type, sql);
  }
  for (const sql of [
    "SET @a = now()",
    "SET @@global.a = 1",
    "SET STATEMENT a = 1 FOR DELETE FROM items",
    "BEGIN NOT ATOMIC DO 1; END",
  ]) {
    assert.equal(classify("mariadb", sql).type, "query", sql);
  }
});

const namesIn = (type: DatabaseType, sql: string, values?: readonly unknown[]): string => {
  const { steps } = classify(type, sql, values) as Query;
  return steps.map((step) => `${step.type} ${"name" in step ? step.name : step.names.join("+")}`).join();
};

test("the changes that a statement of PostgreSQL makes to its connection are listed", () => {
  for (const [sql, expected] of Object.entries({
    'SET "app"."tenant" = 7; SET SESSION TIME ZONE 3; SET SCHEMA \'a\'': "set APP.TENANT,set TIMEZONE,set SEARCH_PATH",
    "SET LOCAL ROLE web; RESET ALL; SET a TO DEFAULT": "local ROLE,reset ALL,reset A",
    "SET SESSION AUTHORIZATION web": "set SESSION_AUTHORIZATION",
    'SAVEPOINT "a"; ROLLBACK WORK TO a; RELEASE SAVEPOINT a': "savepoint A,rollback A,release A",
    "SELECT set_config($1, $2::text, $3), set_config('b', '7', true)": "set A,local B",
    "SELECT set_config('a', now()::text, false)": "unknown A",
    "SELECT set_config('a', 'b', false) FROM items": "unknown A",
    "SELECT set_config(pair->>0, f(1, false), true) FROM pairs": "local ",
    "SELECT 'set_config(1, 2, false)'; SET CONSTRAINTS ALL DEFERRED": "",
  })) {
    assert.equal(namesIn("postgres", sql, ["a", 7, false]), expected, sql);
  }
});

test("a SET of MariaDB counts as a setting only if all of it can be repeated and taken back", () => {
  for (const [sql, expected] of Object.entries({
    "SET @a = 'x, y = 1', @b := -1.5, @@session.time_zone = '+09:00'": "set @A+@B+TIME_ZONE",
    "SET SESSION sql_mode = concat(@@sql_mode, ',ANSI'), `foreign_key_checks` = 0": "set SQL_MODE+FOREIGN_KEY_CHECKS",
    "/*!40101 SET NAMES latin1 */": "set CHARACTER_SET_CLIENT+CHARACTER_SET_RESULTS+COLLATION_CONNECTION",
    "SET @a = 1, @b = (SELECT 1)": "",
    "SET @a = @a + 1": "",
    "SET time_zone = 'UTC', GLOBAL read_only = 1": "",
  })) {
    assert.equal(namesIn("mariadb", sql), expected, sql);
  }
});

test("a value for PostgreSQL is quoted, and a search path stays a list", () => {
  assert.equal(postgresChange('a"b', "it's \\").sql, String.raw`SET "a""b" = E'it''s \\'`);
  assert.equal(
    postgresChange("search_path", '$user, Acme,"A, b"').sql,
    `SET "search_path" = E'$user', E'acme', E'A, b'`,
  );
});

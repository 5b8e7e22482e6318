import assert from "node:assert/strict";
import { test } from "node:test";

import type { DatabaseType } from "../participants/keywords.ts";
import { Settings } from "./settings.ts";
import { classify, postgresChange } from "./statements.ts";

function after(type: DatabaseType, ...statements: readonly string[]): Settings {
  const settings = new Settings();
  for (const statement of statements.map((sql) => classify(type, sql))) {
    assert.ok("steps" in statement);
    for (const step of statement.steps) if ("names" in step) settings.record(step);
  }
  return settings;
}

/** Returns the statements that a branch repeats for a connection which has sent these. */
function repeated(type: DatabaseType, ...statements: readonly string[]): readonly string[] {
  return after(type, ...statements).settings.map(({ sql }) => sql);
}

test("RESET ALL keeps a connection's role, and DISCARD ALL does not", () => {
  assert.deepEqual(repeated("postgres", "SET ROLE web", "SET app.tenant = 'a'", "RESET ALL"), ["SET ROLE web"]);
  assert.deepEqual(repeated("postgres", "SET ROLE web", "DISCARD ALL"), []);
});

test("a new value replaces the old one, unless a statement in between has read that", () => {
  assert.deepEqual(repeated("mariadb", "SET @a = 'ann@x'", "SET @a = 'bob@x'"), ["SET @a = 'bob@x'"]);
  const statements = ["SET @a = '+09:00'", "SET time_zone = @a", "SET @a = '+01:00'"];
  assert.deepEqual(repeated("mariadb", ...statements), statements);
});

test("a connection's default modes are read from each way to set them", () => {
  const login = [
    postgresChange("default_transaction_read_only", "on"),
    postgresChange("default_transaction_isolation", "repeatable read"),
  ];
  assert.deepEqual(new Settings(login).modes, { isReadOnly: true, level: "REPEATABLE READ" });
  const cases = [
    ["postgres", "SET default_transaction_read_only TO off", { isReadOnly: false }],
    ["postgres", "SELECT set_config('default_transaction_read_only', 'true', false)", { isReadOnly: true }],
    ["postgres", "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE", { level: "SERIALIZABLE" }],
    ["mariadb", "SET @a = 'SERIALIZABLE', tx_isolation = 'READ-COMMITTED'", { level: "READ COMMITTED" }],
    ["mariadb", "SET @@session.transaction_read_only := 1", { isReadOnly: true }],
  ] as const;
  for (const [type, sql, modes] of cases) assert.deepEqual(after(type, sql).modes, modes, sql);
});

test("a mode whose value is not in the statement is unknown", () => {
  const weak = "TRANSACTION ISOLATION LEVEL READ COMMITTED";
  const cases = [
    ["postgres", `SET SESSION CHARACTERISTICS AS ${weak}`, "RESET default_transaction_isolation"],
    ["mariadb", `SET SESSION ${weak}`, "SET SESSION tx_isolation = DEFAULT"],
    ["mariadb", "SET tx_read_only = @flag"],
    ["mariadb", "SET @@transaction_isolation = 'READ-COMMITTED'"],
  ] as const;
  for (const [type, ...statements] of cases) assert.equal(after(type, ...statements).modes, undefined, statements[0]);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { effectsOf, localSettingsOf } from "./effects.ts";

test("only a query that leaves nothing behind counts as a plain read", () => {
  const isPlain = (sql: string) => effectsOf(sql).isPlainRead;
  const plain = [
    "select * from a where note = 'FOR UPDATE'",
    "(SELECT 1 FROM a) UNION (SELECT 2)",
    "SELECT set_config($1, $2, false), set_config($3, $4, false)",
  ];
  const lasting = [
    "SELECT * FROM a FOR NO KEY UPDATE",
    "SELECT * FROM a LOCK IN SHARE MODE",
    "SELECT pg_advisory_xact_lock(1)",
    "SELECT set_config('a.b', '1', true)",
    "WITH gone AS (DELETE FROM a RETURNING id) SELECT * FROM gone",
    "SELECT 1; LOCK a",
    "CALL p()",
  ];
  assert.deepEqual([...plain, ...lasting].filter(isPlain), plain);
});

test("the written table is found, and a locking clause names none", () => {
  const statements = [
    'INSERT INTO "public"."Items" VALUES (1) ON CONFLICT (id) DO UPDATE SET a = 1',
    "update `items` set a = 1",
    "DELETE FROM items",
    "SELECT * FROM items FOR UPDATE SKIP LOCKED",
  ];
  assert.deepEqual(
    statements.map((sql) => effectsOf(sql).written),
    ["items", "items", "items", undefined],
  );
});

test("only the settings that end with a transaction are listed", () => {
  const sql = "SET LOCAL ROLE app; SET a = 1; SELECT set_config('b.c', $1, false), set_config('d.e', f(1), TRUE)";
  assert.deepEqual(localSettingsOf(sql), ["role", "d.e"]);
  const withParameters = "SELECT set_config($1::text, $2, $3), set_config($4, $2, $5)";
  assert.deepEqual(localSettingsOf(withParameters, ["a.b", "it's", true, "c.d", false]), ["a.b"]);
  assert.deepEqual(localSettingsOf("/* trace */ SET LOCAL SCHEMA 'a'"), ["search_path"]);
  assert.deepEqual(localSettingsOf("INSERT INTO notes VALUES ('; SET LOCAL ROLE a')"), []);
});

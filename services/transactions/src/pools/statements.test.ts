import assert from "node:assert/strict";
import { test } from "node:test";

import { classify } from "./statements.ts";

const TYPES = {
  begin: ["begin", "/* a */ BEGIN TRANSACTION ;", "START TRANSACTION READ ONLY, ISOLATION LEVEL SERIALIZABLE"],
  modes: ["set transaction isolation level read committed;"],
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
    "SET @a = 1",
    "SET @@global.a = 1",
    "SET STATEMENT a = 1 FOR DELETE FROM items",
    "BEGIN NOT ATOMIC DO 1; END",
  ]) {
    assert.equal(classify("mariadb", sql).type, "query", sql);
  }
});

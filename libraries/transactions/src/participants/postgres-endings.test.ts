import assert from "node:assert/strict";
import { test } from "node:test";

import { endingIn } from "./postgres-endings.ts";

test("a COMMIT is found behind comments and empty statements", () => {
  for (const start of ["", ";", "-- /* a\n", "/* -- a */", "/* a /* b */ c */", "/*/ a **/"]) {
    assert.equal(endingIn(`${start}commit ${start}and chain`), "COMMIT");
  }
});

test("only the first words of a statement of PostgreSQL end the transaction", () => {
  for (const text of [
    "SELECT 'it''s; commit'",
    'SELECT 1 AS "; end"',
    "SELECT 1 -- ; commit\n",
    "SELECT /* /* ' */ ; commit */ 1",
    "SELECT '--', '/*', '$$', '\"'",
    "SELECT $é1$ $$ '; end $é1$, $1, $2",
    "SELECT 1 AS a$$",
    "SELECT CASE WHEN true THEN 1 END",
    "ROLLBACK TO s; rollback work to savepoint s",
    "PREPARE p AS SELECT 1",
  ]) {
    assert.equal(endingIn(`${text}; ${text}`), undefined, text);
    for (const end of ["commit", "END", "abort", "ROLLBACK WORK", "PREPARE TRANSACTION 'a'"]) {
      assert.ok(endingIn(`${text}; ${end}; ${text}`), `${text}; ${end}`);
    }
  }
  assert.ok(endingIn(String.raw`SELECT E'\''; COMMIT; SELECT ''`));
});

test("a backslash escapes a quote in a plain string only if the server says so", () => {
  const [hidden, harmless] = [String.raw`SELECT '\''; COMMIT; SELECT ''`, String.raw`SELECT 'C:\', '; commit'`];
  assert.deepEqual([endingIn(hidden, true), endingIn(harmless, false)], ["COMMIT", undefined]);
});

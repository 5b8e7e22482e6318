import assert from "node:assert/strict";
import { test } from "node:test";

import { firstWord, mayEndTransaction, statementsOf } from "./keywords.ts";

test("the keywords of PostgreSQL follow comments and empty statements", () => {
  for (const start of ["", ";", "-- /* a\n", "/* -- a */", "/* a /* b */ c */", "/*/ a **/"]) {
    const words = statementsOf("postgres", `${start}commit ${start}and chain`).map(({ tokens }) => tokens.join(" "));
    assert.deepEqual(words, start === ";" ? ["COMMIT", "AND CHAIN"] : ["COMMIT AND CHAIN"]);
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
    assert.equal(mayEndTransaction(`${text}; ${text}`), false, text);
    for (const end of ["commit", "END", "abort", "ROLLBACK WORK", "PREPARE TRANSACTION 'a'"]) {
      assert.equal(mayEndTransaction(`${text}; ${end}; ${text}`), true, `${text}; ${end}`);
    }
  }
  assert.equal(mayEndTransaction(String.raw`SELECT E'\''; COMMIT; SELECT ''`), true);
});

test("the keyword of MariaDB follows comments, or is in one that the server executes", () => {
  for (const text of ["# a\nuse b", "-- a\n use b", "/* /* a */ use b", "/*!40101 use b */", "/*!40101*/ use b"]) {
    assert.equal(firstWord(text), "USE");
    assert.equal(statementsOf("mariadb", `DO '\\';', \`;\`; ${text}`)[1]?.tokens[0], "USE");
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { withVirtualTime } from "./time-keywords.ts";

test("each keyword for the time becomes a call, which keeps its precision", () => {
  assert.equal(
    withVirtualTime("SELECT CURRENT_TIMESTAMP, localtime (3), (current_date)::text"),
    `SELECT "current_timestamp"(), "localtime" (3), ("current_date"())::text`,
  );
});

test("strings, comments and names that look like a keyword stay as they are", () => {
  for (const text of [
    "'it''s current_date'",
    String.raw`E'\' current_date'`,
    "$a$ ' current_date $a$",
    '"current_date"',
    "1 /* ' current_date */",
    "1 -- ' current_date\n",
    "1 AS current_date",
    "t.current_date",
    "current_date_of, my_current_date, écurrent_date, $1",
  ]) {
    assert.equal(withVirtualTime(`SELECT ${text}, current_time`), `SELECT ${text}, "current_time"()`);
  }
});

test("an alias without AS stays as it is, but an expression after DISTINCT ON does not", () => {
  for (const operand of [
    "1",
    "'a'",
    '"b"',
    "count(*)",
    "c[1]",
    "day",
    "t.day",
    "1, day",
    "DISTINCT day",
    "a + b",
    "a::date",
  ]) {
    const sql = `SELECT ${operand} current_date`;
    assert.equal(withVirtualTime(sql), sql);
  }
  assert.equal(withVirtualTime("SELECT DISTINCT ON (a1) current_date"), 'SELECT DISTINCT ON (a1) "current_date"()');
});

test("a keyword is no alias where the word before it begins an expression", () => {
  for (const start of [
    "SELECT",
    "SELECT DISTINCT",
    "SELECT ALL",
    "SELECT 1, NOT",
    "SELECT CASE",
    "SELECT * FROM",
    "SELECT WHERE",
    "RETURNING",
    "x = (SELECT",
    "SELECT a = CASE WHEN",
    "SELECT a BETWEEN",
    "SELECT a, b AND",
    "PERFORM",
    "DEFAULT",
  ])
    assert.equal(withVirtualTime(`${start} current_date`), `${start} "current_date"()`);
});

test("the casts that TypeORM writes for the keywords become now(), but other strings do not", () => {
  assert.equal(withVirtualTime("DEFAULT ('now'::text)::timestamp(6)"), "DEFAULT (now())::timestamp(6)");
  for (const sql of ["SELECT ('now'::text)::varchar", "SELECT 'now'::text", "SELECT $$('now'::text)::date$$"])
    assert.equal(withVirtualTime(sql), sql);
});

test("the bodies of functions, DO blocks and EXECUTE are SQL too, unless they are in another language", () => {
  for (const text of [
    "CREATE FUNCTION f() RETURNS date AS $f$ SELECT 'current_date', % $f$ LANGUAGE sql",
    "CREATE FUNCTION f() RETURNS date AS 'SELECT ''current_date'', %' LANGUAGE sql",
    "DO $$ BEGIN EXECUTE 'SELECT %'; EXECUTE format($q$ SELECT % $q$); END $$",
  ]) {
    assert.equal(withVirtualTime(text.replaceAll("%", "current_date")), text.replaceAll("%", '"current_date"()'));
  }
  const python = "CREATE FUNCTION f() RETURNS int LANGUAGE plpython3u AS $$ current_date = 1 $$";
  assert.equal(withVirtualTime(python), python);
});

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

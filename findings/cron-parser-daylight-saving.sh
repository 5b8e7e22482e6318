#!/bin/sh
# Software:  cron-parser 5.10.7 (npm)
# Expected:  `next()` returns the first run after `currentDate`, so a run that it has announced stays the answer until
#            that time has come. An hourly expression has a next run in every time zone.
# Seen:      1. Berlin has no 02:30 on 2027-03-28. Asked before the clocks change, `30 2 * * *` announces 03:30
#               (01:30Z) instead. Asked at 01:00Z, half an hour before that run, it answers 2027-03-29T00:30Z.
#            2. Lord Howe Island sets its clocks back by 30 minutes at 2027-04-03T15:00Z. Asked at 14:00Z,
#               `0 * * * *` throws "Invalid expression, loop limit exceeded".
# Hurts:     A scheduler that restarts in that half hour, or asks again, skips the day's run. In the second zone, an
#            hourly job stops with an error that blames a valid expression.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund cron-parser@5.10.7

cat >try.cjs <<'END'
const assert = require("node:assert/strict");
const { CronExpressionParser } = require("cron-parser");

function next(expression, tz, now) {
  let answer;
  try {
    answer = CronExpressionParser.parse(expression, { tz, currentDate: new Date(now) }).next().toISOString();
  } catch (error) {
    answer = error.message;
  }
  console.log(`${expression} in ${tz}, asked at ${now}: ${answer}`);
  return answer;
}

assert.equal(next("30 2 * * *", "Europe/Berlin", "2027-03-28T00:00Z"), "2027-03-28T01:30:00.000Z");
assert.equal(next("30 2 * * *", "Europe/Berlin", "2027-03-28T01:00Z"), "2027-03-29T00:30:00.000Z");
assert.equal(next("0 * * * *", "Australia/Lord_Howe", "2027-04-03T13:00Z"), "2027-04-03T14:00:00.000Z");
assert.equal(next("0 * * * *", "Australia/Lord_Howe", "2027-04-03T14:00Z"), "Invalid expression, loop limit exceeded");
END
node try.cjs

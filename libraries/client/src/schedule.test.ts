import assert from "node:assert/strict";
import { test } from "node:test";

import { readSchedule } from "./schedule.ts";

/** Returns the first due times after `from` in Berlin, as UTC, and checks that looking back finds the same ones. */
async function dueInBerlin(cron: string, from: string, count: number): Promise<string> {
  const schedule = await readSchedule({ cron, timeZone: "Europe/Berlin" });
  const dues = [schedule.next(Date.parse(from))];
  while (dues.length < count) dues.push(schedule.next(dues.at(-1)!));
  // A new leader may ask at any time, also within the hour that is repeated.
  for (let time = dues[0]!; time < dues.at(-1)!; time += 1_800_000) {
    assert.equal(
      schedule.latest(time),
      dues.findLast((due) => due <= time),
    );
    assert.equal(
      schedule.next(time),
      dues.find((due) => due > time),
    );
  }
  return dues.map((due) => new Date(due).toISOString().slice(8, 16)).join(" ");
}

test("a daily job runs once on the days when the clocks change", async () => {
  assert.equal(await dueInBerlin("0 4 * * *", "2027-03-27", 3), "27T03:00 28T02:00 29T02:00");
  assert.equal(await dueInBerlin("0 4 * * *", "2027-10-30", 3), "30T02:00 31T03:00 01T03:00");
  assert.equal(await dueInBerlin("30 2 * * *", "2027-03-27", 3), "27T01:30 28T01:00 29T00:30");
  assert.equal(await dueInBerlin("30 2 * * *", "2027-10-30", 3), "30T00:30 31T00:30 01T01:30");
  assert.equal(await dueInBerlin("30 2,14 * * *", "2027-03-28", 2), "28T01:00 28T12:30");
  assert.equal(await dueInBerlin("30 2,14 * * *", "2027-10-31", 2), "31T00:30 31T13:30");
});

test("an hourly job runs every real hour when the clocks change", async () => {
  assert.equal(await dueInBerlin("0 * * * *", "2027-03-27T23:30Z", 3), "28T00:00 28T01:00 28T02:00");
  assert.equal(await dueInBerlin("0 * * * *", "2027-10-30T23:30Z", 3), "31T00:00 31T01:00 31T02:00");
});

test("an hourly job goes on where the clocks go back by half an hour", async () => {
  // Lord Howe Island's clocks go back from 02:00 to 01:30 at 15:00 UTC.
  const schedule = await readSchedule({ cron: "0 * * * *", timeZone: "Australia/Lord_Howe" });
  assert.equal(schedule.next(Date.parse("2027-04-03T14:00Z")), Date.parse("2027-04-03T15:30Z"));
});

test("the machine's time zone has no effect", async (t) => {
  const before = process.env["TZ"];
  t.after(() => (before === undefined ? delete process.env["TZ"] : (process.env["TZ"] = before)));
  process.env["TZ"] = "America/New_York";
  // 02:30 does not exist in New York on this day.
  const schedule = await readSchedule({ cron: "30 2 * * *" });
  assert.equal(schedule.next(Date.parse("2027-03-14")), Date.parse("2027-03-14T02:30Z"));
  assert.equal(await dueInBerlin("30 2 * * *", "2027-03-14", 2), "14T01:30 15T01:30");
});

test("a step may follow a number, as in Spring", async () => {
  const schedule = await readSchedule({ cron: "0 10/20 8-20 * * *" });
  assert.equal(schedule.next(Date.parse("2027-03-14T08:10Z")), Date.parse("2027-03-14T08:30Z"));
  assert.equal(schedule.next(Date.parse("2027-03-14T20:50Z")), Date.parse("2027-03-15T08:10Z"));
});

test("missed runs are counted, but no further than 1,000", async () => {
  const schedule = await readSchedule({ cron: "* * * * * *" });
  assert.equal(schedule.countBetween(1e12, 1e12 + 5000), 4);
  assert.equal(schedule.countBetween(1e12, 2e12), 1000);
});

test("a schedule that is invalid or never due is rejected", async () => {
  for (const [schedule, message] of [
    [{ cron: "0 0 30 2 *" }, /RangeError.*matches no date/],
    [{ cron: "0 4 * *" }, /RangeError.*is not a cron expression/],
    [{ cron: "0 0 4 * * * 2040" }, /RangeError.*is not a cron expression/],
    [{ cron: "2040-01-01T00:00:00" }, /RangeError.*is a date/],
    [{ cron: "0 4 * * *", timeZone: "Berlin" }, /RangeError.*IANA/],
    [{ cron: "0 4 * * *", timeZone: "" }, /RangeError.*IANA/],
    [{ cron: "0 4 * * *", timezone: "UTC" }, /TypeError.*did you mean timeZone/],
    ["0 4 * * *", /TypeError.*an object such as \{ cron/],
  ] as const) {
    await assert.rejects(readSchedule(schedule as never), message);
  }
});

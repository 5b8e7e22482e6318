/// <reference lib="esnext.temporal" />

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cron } from "croner";

import { checkedSchedule } from "./cron-dialects.ts";
import { readSchedule } from "./schedule.ts";

/** Returns the first due times after `from` in Berlin, as UTC, and checks that looking back finds the same ones. */
async function dueInBerlin(cron: string, from: string, count: number): Promise<string> {
  const schedule = await checkedSchedule({ cron, timeZone: "Europe/Berlin" });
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
  const schedule = await checkedSchedule({ cron: "0 * * * *", timeZone: "Australia/Lord_Howe" });
  assert.equal(schedule.next(Date.parse("2027-04-03T14:00Z")), Date.parse("2027-04-03T15:30Z"));
});

test("the machine's time zone has no effect", async (t) => {
  const before = process.env["TZ"];
  t.after(() => (before === undefined ? delete process.env["TZ"] : (process.env["TZ"] = before)));
  process.env["TZ"] = "America/New_York";
  // 02:30 does not exist in New York on this day.
  const schedule = await checkedSchedule({ cron: "30 2 * * *" });
  assert.equal(schedule.next(Date.parse("2027-03-14")), Date.parse("2027-03-14T02:30Z"));
  assert.equal(await dueInBerlin("30 2 * * *", "2027-03-14", 2), "14T01:30 15T01:30");
});

test("a step may follow a number, as in Spring", async () => {
  const schedule = await checkedSchedule({ cron: "0 10/20 8-20 * * *" });
  assert.equal(schedule.next(Date.parse("2027-03-14T08:10Z")), Date.parse("2027-03-14T08:30Z"));
  assert.equal(schedule.next(Date.parse("2027-03-14T20:50Z")), Date.parse("2027-03-15T08:10Z"));
});

test("missed runs are counted, but no further than 1,000", async () => {
  const schedule = await checkedSchedule({ cron: "* * * * * *" });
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
    await assert.rejects(checkedSchedule(schedule as never), message);
  }
});

/** Returns the first due days from February 2027 on, and checks that looking back finds the same times. */
async function daysOf(cron: string, count = 4, timeZone = "UTC"): Promise<string> {
  const schedule = await checkedSchedule({ cron, timeZone });
  const dues = [schedule.next(Date.parse("2027-02-01"))];
  while (dues.length < count) dues.push(schedule.next(dues.at(-1)!));
  for (const [index, due] of dues.slice(1).entries())
    assert.deepEqual([schedule.latest(due - 1), schedule.latest(due)], [dues[index], due]);
  return dues.map((due) => new Date(due).toISOString().slice(5, 13)).join(" ");
}

test("the spellings that have one meaning are accepted", async () => {
  for (const [cron, days] of [
    ["0 9 * * Monday", "02-01T09 02-08T09 02-15T09 02-22T09"],
    ["0 9 1 january,December *", "12-01T09 01-01T09 12-01T09 01-01T09"],
    ["0 9 * * FRI-MON", "02-01T09 02-05T09 02-06T09 02-07T09"],
    ["0 9 * * Saturday-Sunday", "02-06T09 02-07T09 02-13T09 02-14T09"],
    ["0 9 1 NOV-FEB *", "02-01T09 11-01T09 12-01T09 01-01T09"],
    ["0 23-1 * * *", "02-01T01 02-01T23 02-02T00 02-02T01"],
    ["0 15 10 L-2 * ?", "02-26T10 03-29T10 04-28T10 05-29T10"],
    ["0 0 10 L-30 * ?", "03-01T10 05-01T10 07-01T10 08-01T10"],
    ["0 0 8 ? * MON#1", "02-01T08 03-01T08 04-05T08 05-03T08"],
    ["@daily", "02-02T00 02-03T00 02-04T00 02-05T00"],
  ] as const) {
    assert.equal(await daysOf(cron), days, cron);
  }
  assert.equal(await daysOf("0 0,23 L-1 2 *", 4, "Asia/Kathmandu"), "02-26T18 02-27T17 02-27T18 02-28T17");
  await assert.rejects(checkedSchedule({ cron: "* * * L-30 2 ?" }), /matches no date/);
});

test("an expression on which the dialects disagree is refused, and each spelling that the error names works", async () => {
  const meaningsOf = async (cron: string, spellings: RegExp, asCron = (text: string) => text) => {
    const { name, message } = await checkedSchedule({ cron }).then(
      () => assert.fail(cron),
      (error) => error,
    );
    assert.equal(name, "RangeError");
    return Promise.all((spellings.exec(message) ?? assert.fail(message)).slice(1).map((text) => daysOf(asCron(text))));
  };
  assert.deepEqual(await meaningsOf("0 9 1-3 * 1", /Write "(.*)" if both must match, and "(.*)" if either/), [
    "02-01T09 03-01T09 05-03T09 08-02T09",
    "02-01T09 02-02T09 02-03T09 02-08T09",
  ]);
  assert.deepEqual(
    await meaningsOf("0 0 8 ? * 2#1", /Write (.*) for the first meaning, or (.*) for/, (day) => `0 0 8 ? * ${day}`),
    ["02-01T08 03-01T08 04-05T08 05-03T08", "02-02T08 03-02T08 04-06T08 05-04T08"],
  );
  for (const cron of ["0 12 * * ? *", "0 12 ? * MON *"]) await assert.rejects(checkedSchedule({ cron }), /EventBridge/);
  await assert.rejects(checkedSchedule({ cron: "0 4 * * * or 0 9 */2 * MON" }), /ambiguous/);
  // An earlier release may have stored such an expression, and it is still described.
  assert.equal(readSchedule({ cron: "0 9 1-3 * 1" }).next(Date.parse("2027-02-02")), Date.parse("2027-02-02T09:00Z"));
});

test("only IANA's time zones are accepted", async () => {
  for (const timeZone of ["BST", "IST", "PST", "+01:00"])
    await assert.rejects(checkedSchedule({ cron: "0 9 * * *", timeZone }), /RangeError.*IANA/);
  for (const timeZone of ["europe/london", "Asia/Calcutta", "Etc/GMT+1"])
    await checkedSchedule({ cron: "0 9 * * *", timeZone });
});

test("Quartz's year is accepted if it is any year, and the other refusals name a spelling", async () => {
  assert.equal(await daysOf("0 0 9 * * ? *"), await daysOf("0 9 * * *"));
  for (const [cron, message] of [
    ["0 0 9 * * ? 2040", /no field for the year.*"0 0 9 \* \* \?"/],
    ["0 0 9 ? * 2 *", /Write MON for the first meaning/],
    ["0 0 9 ? * L", /Write "0 0 9 \* \* SAT" for every Saturday, "0 0 9 L \* \*" for .* or "0 0 9 \* \* FRI#L"/],
  ] as const) {
    await assert.rejects(checkedSchedule({ cron }), { name: "RangeError", message });
  }
  assert.equal(await daysOf("0 0 9 * * FRI#L", 2), "02-26T09 03-26T09");
});

test("an expression has a limited size, and each of its parts must match a date", async () => {
  const joined = (count: number, cron: string) => checkedSchedule({ cron: Array(count).fill(cron).join(" or ") });
  await joined(20, "0 9 L-2 2 *");
  await assert.rejects(joined(21, "0 9 * * *"), /RangeError.*combines 21 expressions, and the limit is 20/);
  await assert.rejects(joined(200, "0 9 L-30 2 *"), /RangeError.*characters, and the limit is 1000/);
  await assert.rejects(checkedSchedule({ cron: "0 9 * * * or 0 9 L-30 2 *" }), /"0 9 L-30 2 \*" matches no date/);
  // The clocks skip this hour every year.
  await assert.rejects(checkedSchedule({ cron: "* 2 * 3 SUN#L", timeZone: "Europe/Berlin" }), /matches no date/);
});

test("counting missed runs asks Intl only about each day, also when the clocks change", async (t) => {
  const schedule = await checkedSchedule({ cron: "* * * * *", timeZone: "Europe/Paris" });
  const lookups = t.mock.method(Intl.DateTimeFormat.prototype, "formatToParts");
  assert.equal(schedule.countBetween(Date.parse("2027-10-30T20:00Z"), Date.parse("2027-10-31T06:00Z")), 599);
  assert.ok(lookups.mock.callCount() < 100, `${lookups.mock.callCount()} lookups`);
});

test("schedules share the formatter of their time zone", async (t) => {
  await checkedSchedule({ cron: "0 0 * * *", timeZone: "Europe/Rome" });
  const formatters = t.mock.method(Intl, "DateTimeFormat");
  for (let hour = 0; hour < 24; hour++) readSchedule({ cron: `7 ${hour} * * *`, timeZone: "Europe/Rome" }).next(2e12);
  assert.equal(formatters.mock.callCount(), 0);
});

test("a daily job also runs where the clocks jump from 23:00 to midnight", async () => {
  const schedule = await checkedSchedule({ cron: "30 23 * * *", timeZone: "America/Nuuk" });
  assert.equal(schedule.next(Date.parse("2027-03-27T12:00Z")), Date.parse("2027-03-28T01:00Z"));
});

test("around the changes of the clocks, the due times are those that croner finds in the zone", async () => {
  const crons = ["30 2 * * *", "0,30 0-3 * * *", "*/20 * * * *", "15 */2 * * *", "* 2 * * SUN", "@hourly", "@monthly"];
  for (const timeZone of ["America/New_York", "America/Havana", "Australia/Lord_Howe", "Antarctica/Troll"]) {
    const spring = Temporal.ZonedDateTime.from(`2027-01-01[${timeZone}]`).getTimeZoneTransition("next")!;
    for (const cron of crons) {
      const own = await checkedSchedule({ cron, timeZone });
      const peer = new Cron(cron, { timezone: timeZone, fixedTimeRule: "no-wildcard" });
      for (const { epochMilliseconds: change } of [spring, spring.getTimeZoneTransition("next")!]) {
        for (const minutes of [-5000, -121, -61, -30, -0.01, 0, 29, 60, 119, 5000]) {
          const time = change + 60_000 * minutes;
          assert.deepEqual(
            [new Date(own.next(time)), new Date(own.latest(time))],
            [peer.nextRun(new Date(time)), ...peer.previousRuns(1, new Date(time + 1))],
            `${cron} in ${timeZone} at ${new Date(time).toISOString()}`,
          );
        }
      }
    }
  }
});

test("a period is refused if its due time is no date", () => {
  assert.throws(() => readSchedule(Number.MAX_SAFE_INTEGER), RangeError);
  assert.equal(new Date(readSchedule(8.64e15).next(Date.now())).getUTCFullYear(), 275_760);
});

test("the latest due time of several in one minute is never in the future", async () => {
  const schedule = await checkedSchedule({ cron: "10,40 * * * * *", timeZone: "UTC" });
  assert.equal(schedule.latest(Date.parse("2030-01-01T08:00:20Z")), Date.parse("2030-01-01T08:00:10Z"));
});

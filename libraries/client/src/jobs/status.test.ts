import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { connect, QuorateError } from "../index.ts";
import { Holder } from "../lock.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";
import type { Definition } from "./definition.ts";
import { DEFINITIONS, RUNS } from "./keys.ts";
import { type JobRecord, withOutcome } from "./record.ts";
import { describeJobs, type JobStatus } from "./status.ts";

const [listKey, recordKey] = [(name: string) => DEFINITIONS + name, (name: string) => RUNS + name];
const HOUR_MS = 3_600_000;

/** Describes a job whose lock is free. Each read of its record gets the next of `records`. */
async function statusOf(entry: Omit<Definition, "name">, ...records: JobRecord[]): Promise<JobStatus> {
  const get = async (key: string) => (key.startsWith(RUNS) ? JSON.stringify(records.shift()) : undefined);
  const definition = { key: listKey("job"), value: JSON.stringify({ name: "job", ...entry }) };
  return (await describeJobs([definition], { get, isHeld: async () => false }))[0]!;
}

test("a changed cron schedule is next due after its deployment, and after the last run", async () => {
  const entry = { schedule: { cron: "0 * * * *" }, since: 5.5 * HOUR_MS };
  const nextHour = async (lastHour: number): Promise<number> =>
    (await statusOf(entry, { due: lastHour * HOUR_MS, missed: 0, state: "ended", cron: "30 * * * * UTC" })).nextDue /
    HOUR_MS;
  assert.deepEqual([await nextHour(1.5), await nextHour(7.5)], [6, 8]);
});

test("a periodic job that has never run is due at once", async () => {
  assert.equal((await statusOf({ schedule: HOUR_MS, since: 5.5 * HOUR_MS })).nextDue, 5 * HOUR_MS);
});

test("a job whose cron schedule has changed repeats its interrupted run, owes no other, and keeps its history", async () => {
  await using q = connect("memory://changed-schedule", { logger: new RecordingLogger() });
  const interrupted: JobRecord = { due: HOUR_MS, missed: 0, state: "claimed", cron: "0 * * * * UTC" };
  await q.put(recordKey("job"), JSON.stringify(interrupted));
  const dues: number[] = [];
  void q.every("job", { cron: "0 0 29 2 *" }, ({ due }) => dues.push(due), { repeatInterrupted: true });
  await until(async () => {
    const record: JobRecord = JSON.parse((await q.get(recordKey("job")))!);
    return record.state === "ended" && record.due > HOUR_MS;
  });
  const [job] = await q.jobs("job");
  assert.deepEqual([dues, job?.lastRun?.outcome, job?.lastSucceededDue], [[HOUR_MS], "succeeded", HOUR_MS]);
});

test("a run that begins while the job is being described is not taken for interrupted", async () => {
  const entry = { schedule: HOUR_MS, since: 0 };
  const first: JobRecord = { due: 0, missed: 0, state: "claimed", id: "first" };
  const { running, lastRun } = await statusOf(entry, first, { ...first, due: HOUR_MS, id: "second" });
  assert.deepEqual([running?.due, lastRun], [HOUR_MS, undefined]);
  assert.equal((await statusOf(entry, first, first)).lastRun?.outcome, "interrupted");
});

test("many jobs are all described, and a job is listed again after the store was emptied", async () => {
  await using q = connect("memory://many-jobs", { logger: new RecordingLogger() });
  const count = async (): Promise<number> => (await q.jobs({ prefix: "" })).filter(({ lastRun }) => lastRun).length;
  for (let i = 0; i < 40; i++) void q.every(`job-${i}`, 200, () => {});
  await until(async () => (await count()) === 40);
  // Under its lock, a job can neither be running nor write its record again.
  await q.lock("job-0", () => q.retireJob("job-0"));
  await until(async () => (await count()) === 40);
});

test("only a run that has succeeded advances the last success", () => {
  const run: JobRecord = { due: 2, missed: 0, state: "claimed", succeededDue: 1 };
  const outcomes = ["succeeded", "failed", "timedOut", "interrupted"] as const;
  assert.deepEqual(
    outcomes.map((outcome) => withOutcome(run, { outcome }).succeededDue),
    [2, 1, 1, 1],
  );
});

test("the outcome of a run does not replace the record of a later run", async () => {
  await using q = connect("memory://later-run");
  const later = JSON.stringify({ due: 2 ** 48, missed: 0, state: "ended", id: "later" });
  const other = connect("memory://later-run");
  await other.every("job", HOUR_MS, async () => {
    await q.put(recordKey("job"), later);
    void other.close({ timeoutMs: 60_000 });
  });
  assert.equal(await q.get(recordKey("job")), later);
});

test("with repeatInterrupted, a job polls another instance's run three times in each ttlMs", async (t) => {
  await using q = connect("memory://looks-often", { logger: new RecordingLogger() });
  await q.put(recordKey("job"), JSON.stringify({ due: 0, missed: 0, state: "claimed" }));
  await q.lock("job", async () => {
    const timers = t.mock.method(globalThis, "setTimeout");
    t.mock.method(Date, "now", () => 0);
    void q.every("job", 2 ** 48, () => {}, { repeatInterrupted: true, ttlMs: 333_000 });
    await until(() => timers.mock.calls.some((call) => call.arguments[1] === 111_000));
  });
});

test("a job that can read but cannot lock does not log the end of the outage until it gets its lock", async (t) => {
  const logger = new RecordingLogger();
  await using q = connect("memory://read-only", { logger });
  const readOnly = t.mock.method(Holder, "acquire", () => Promise.reject(new QuorateError("unavailable", "read-only")));
  let runs = 0;
  void q.every("job", HOUR_MS, () => runs++);
  await until(() => readOnly.mock.callCount() > 1);
  assert.doesNotMatch(logger.lines.join(), /reached the server again/);
  readOnly.mock.restore();
  await until(() => runs > 0);
  assert.match(logger.lines.join(), /reached the server again/);
});

test("an extra run does not advance the last success", () => {
  const run: JobRecord = { due: 2, missed: 0, state: "claimed", succeededDue: 1, isTriggered: true, triggeredAt: 3 };
  assert.equal(withOutcome(run, { outcome: "succeeded" }).succeededDue, 1);
});

test("the event loop goes on while thousands of jobs are described", async () => {
  const definitions = Array.from({ length: 3000 }, (_, n) => ({
    key: listKey(`job-${n}`),
    value: JSON.stringify({ name: `job-${n}`, schedule: HOUR_MS, since: 0 }),
  }));
  let [inTurn, most] = [0, 0];
  const get = async (key: string): Promise<undefined> => {
    if (!key.startsWith(RUNS)) return;
    if (inTurn === 0) setImmediate(() => (inTurn = 0));
    most = Math.max(most, ++inTurn);
  };
  assert.equal((await describeJobs(definitions, { get, isHeld: async () => false })).length, 3000);
  assert.ok(most <= 1000, `${most} jobs in one turn`);
});

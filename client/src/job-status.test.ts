import assert from "node:assert/strict";
import { test } from "node:test";

import type { JobRecord } from "./job-record.ts";
import { jobStatus, type JobStatus, type ListedJob, listKey } from "./job-status.ts";

const HOUR_MS = 3_600_000;

/** Describes a job whose lock is free. Each read of its record gets the next of `records`. */
function statusOf(entry: Omit<ListedJob, "name">, ...records: JobRecord[]): Promise<JobStatus> {
  const source = { get: async () => JSON.stringify(records.shift()), isHeld: async () => false };
  return jobStatus(listKey("job"), JSON.stringify({ name: "job", ...entry }), source);
}

test("a changed cron schedule is next due after its deployment, and after the last run", async () => {
  const entry = { schedule: { cron: "0 * * * *" }, since: 5.5 * HOUR_MS };
  const nextHour = async (lastHour: number): Promise<number> =>
    (await statusOf(entry, { due: lastHour * HOUR_MS, missed: 0, state: "ended", cron: "30 * * * * UTC" })).nextDue /
    HOUR_MS;
  assert.deepEqual([await nextHour(1.5), await nextHour(7.5)], [6, 8]);
});

test("a run that begins while the job is being described is not taken for interrupted", async () => {
  const entry = { schedule: HOUR_MS, since: 0 };
  const first: JobRecord = { due: 0, missed: 0, state: "claimed", id: "first" };
  const { running, lastRun } = await statusOf(entry, first, { ...first, due: HOUR_MS, id: "second" });
  assert.deepEqual([running?.due, lastRun], [HOUR_MS, undefined]);
  assert.equal((await statusOf(entry, first, first)).lastRun?.outcome, "interrupted");
});

/** Runs pg-boss and Graphile Worker unchanged, on the database's virtual clock. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { makeWorkerUtils, run, runMigrations } from "graphile-worker";
import { simulate } from "quorate/testing";

import { database, start } from "../hour.js";

const OPTIONS = { seeds: 1, faults: [], postgres: database };
const minute = () => Math.floor((Date.now() - Date.UTC(2030, 0)) / 60_000);

test("pg-boss runs a delayed job after a virtual minute", () =>
  simulate(OPTIONS, async ({ postgres }) => {
    const boss = await start(postgres.url);
    await boss.send("jobs", {}, { startAfter: 60 });
    await new Promise((resolve) => boss.work("jobs", resolve));
    assert.equal(minute(), 1);
  }));

test("pg-boss repeats the job of a worker that has crashed, once it has expired", () =>
  simulate(OPTIONS, async ({ host, postgres }) => {
    const attempts = [];
    const worker = host("worker", async () => {
      const boss = await start(postgres.url);
      await boss.send("jobs", {}, { id: "00000000-0000-4000-8000-000000000001" });
      await boss.work("jobs", () => sleep(20_000, void attempts.push(minute())));
    });
    await sleep(10_000).then(worker.restart);
    await sleep(300_000);
    assert.ok(attempts.length === 2 && attempts[0] === 0 && attempts[1] >= 1, String(attempts));
    assert.deepEqual(await postgres.query("SELECT state FROM pgboss.job"), [{ state: "completed" }]);
  }));

test("Graphile Worker delays a job, and retries it with a growing pause", () => {
  const postgres = { ...database, setup: (connectionString) => runMigrations({ connectionString }) };
  return simulate({ ...OPTIONS, postgres }, async ({ host, postgres: { url: connectionString, query } }) => {
    const attempts = [];
    function flaky() {
      if (attempts.push(Date.now()) < 6) throw new Error("not yet");
    }
    host("worker", () => run({ connectionString, taskList: { flaky }, crontab: "" }));
    const utils = await makeWorkerUtils({ connectionString });
    const runAt = new Date(Date.now() + 60_000);
    await utils.addJob("flaky", {}, { runAt });
    await sleep(400_000);
    assert.equal(attempts.length, 6);
    // The pause after attempt number n is e to the power of n, in seconds. The worker polls every two seconds.
    for (const [n, ms] of attempts.entries()) {
      const lateMs = n === 0 ? ms - runAt : ms - attempts[n - 1] - 1000 * Math.exp(n);
      assert.ok(lateMs >= 0 && lateMs < 2200, `attempt ${n + 1} is ${lateMs} ms late`);
    }
    assert.deepEqual(await query("SELECT id FROM graphile_worker.jobs"), []);
  });
});

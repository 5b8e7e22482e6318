/**
 * An hour of pg-boss, with two workers. Every five minutes, one job is delayed, one fails twice, and one is so slow
 * that it expires.
 */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import { PgBoss } from "pg-boss";

export const HOUR_MS = 3_600_000;

export const database = {
  url: process.env.DATABASE_URL,
  async setup(url) {
    const boss = await new PgBoss({ connectionString: url, supervise: false, schedule: false }).start();
    await boss.createQueue("jobs", { retryLimit: 5, retryDelay: 30, expireInSeconds: 60 });
    await boss.stop();
  },
};

export const start = (url, options) =>
  new PgBoss({ connectionString: url, ...options }).on("error", console.log).start();

export async function hour({ hosts, postgres }) {
  const attempts = { delayed: 0, failing: 0, slow: 0 };
  await hosts(2, async () => {
    const boss = await start(postgres.url);
    await boss.work("jobs", { includeMetadata: true }, async ([{ data, retryCount }]) => {
      attempts[data.kind]++;
      if (data.kind === "failing" && retryCount < 2) throw new Error("not yet");
      if (data.kind === "slow" && retryCount < 1) await sleep(90_000);
    });
  });
  const boss = await start(postgres.url, { supervise: false, schedule: false });
  for (let i = 0; i < 12; i++) {
    for (const kind in attempts) await boss.send("jobs", { kind }, { startAfter: kind === "delayed" ? 120 : 0 });
    await sleep(HOUR_MS / 12);
  }
  assert.deepEqual(attempts, { delayed: 12, failing: 36, slow: 24 });
  assert.deepEqual(await postgres.query("SELECT DISTINCT state FROM pgboss.job"), [{ state: "completed" }]);
}

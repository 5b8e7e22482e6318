/**
 * This build must keep working on the tables that an earlier one has left, with their functions, keys, locks and jobs.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { restoreTables } from "@quorate/testkit/stored-tables";

import { connect, type Run } from "../index.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";
import { CLIENT_TABLES } from "./postgres-tables.ts";
import { fence, session, sharedPostgres } from "./postgres.fixture.ts";

const start = sharedPostgres();
const BYTES = Uint8Array.of(0, 255, 39, 92);
const SHORT = { ttlMs: 2000 };
const MINUTE_MS = 60_000;

/** Leaves the tables as a dump would find them while the application runs. */
async function fill(address: string): Promise<void> {
  const q = connect(address, { logger: new RecordingLogger() });
  await Promise.all([q.put("flags/größe", "on"), q.put("bytes", BYTES), q.put("deleted", "")]);
  await q.delete("deleted");
  await q.lock("invoices", (lock) => lock.put("last-token", String(lock.token)));
  const begin = (call: (work: () => Promise<void>) => Promise<unknown>) =>
    new Promise((begun) => void call(() => new Promise(() => begun(true))).catch(() => {}));
  await begin((work) => q.lock("held", work, { ...SHORT, value: "web-1" }));
  await begin((work) => q.semaphore("pool", 3, work, SHORT));
  await begin((work) => q.every("killed", MINUTE_MS, work, { ...SHORT, value: "web-1" }));
  void q.every("yearly", { cron: "0 4 1 1 *", timeZone: "Europe/Berlin" }, () => {});
  await using other = connect(address);
  await other.every("finished", MINUTE_MS, () => void other.close({ timeoutMs: 10_000 }), { value: "web-2" });
  await q.close({ timeoutMs: 0 });
}

for (const version of [1, 2])
  test(`the client works on the stored sample of version ${version} of its tables`, (t) => checkSample(t, version));

async function checkSample(t: TestContext, version: number): Promise<void> {
  const { address, client, sql } = await start(t);
  await restoreTables({ tables: CLIENT_TABLES, version, url: address, fill: () => fill(address) });
  const q = client({ logger: new RecordingLogger() });
  const [bytes] = await q.list("bytes");
  assert.deepEqual(
    [await q.get("flags/größe"), await q.get("deleted"), [...bytes!.bytes]],
    ["on", undefined, [...BYTES]],
  );
  const changes = await q.watch("flags/größe");
  assert.ok((await q.put("flags/größe", "off")) > bytes!.revision);
  assert.equal((await changes.next()).value.value, "off");

  const [db, lastToken] = [await session(t, address), Number(await q.get("last-token"))];
  for (const name of ["invoices", "held", "pool"])
    await q.lock(name, (lock) => (assert.ok(lock.token > lastToken), fence(db, lock)), SHORT);

  await q.lock("killed", () => {}, SHORT);
  const jobs = (await q.jobs({ prefix: "" })).map(({ name, schedule, lastRun }) => [
    name,
    schedule,
    lastRun?.outcome,
    lastRun?.instance,
  ]);
  assert.deepEqual(jobs, [
    ["finished", MINUTE_MS, "succeeded", "web-2"],
    ["killed", MINUTE_MS, "interrupted", "web-1"],
    ["yearly", { cron: "0 4 1 1 *", timeZone: "Europe/Berlin" }, undefined, undefined],
  ]);
  const { previous, lastSucceededDue } = await new Promise<Run>(
    (resolve) => void q.every("finished", 20, resolve, SHORT),
  );
  assert.deepEqual([previous?.instance, lastSucceededDue], ["web-2", previous?.due]);
  assert.equal(await sql(`SELECT ${CLIENT_TABLES.schema}.version()`), CLIENT_TABLES.version);
}

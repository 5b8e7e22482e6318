/** Tests of stored schedules on `memory://`, with a clock that moves only when the test says so. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { consoleLog } from "@quorate/net/log";
import { until } from "@quorate/testkit/wait";

import { connect } from "../index.ts";
import { Holder } from "../lock.ts";
import { Quorate } from "../quorate.ts";
import { MemoryStore } from "../store/memory.ts";
import { StoreBackend } from "../store/store-backend.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";
import { Job } from "./job.ts";
import { JobKeys } from "./job-keys.ts";
import { RUNS, schedulePath } from "./keys.ts";

const HOUR_MS = 3_600_000;
const at = (hour: number) => ({ cron: `0 ${hour} * * *` });

/** Returns a group at the hour 0. Each of its runs is noted as `KEY HOUR MISSED`. */
function groupOf(t: TestContext) {
  const clock = { hour: 0 };
  t.mock.method(Date, "now", () => clock.hour * HOUR_MS);
  const logger = new RecordingLogger();
  const q = connect(`memory://${crypto.randomUUID()}`, { logger });
  t.after(() => q.close());
  const syncs = q.schedules("sync");
  const runs: string[] = [];
  /** Runs the group until there are so many further runs, and returns those. */
  const run = async (count: number): Promise<string> => {
    const stop = new AbortController();
    const running = syncs.run(({ key, due, missed }) => runs.push(`${key} ${due / HOUR_MS} ${missed}`), {
      signal: stop.signal,
    });
    const hasEnded = async () => (await syncs.list()).every((job) => job.running === undefined);
    await until(async () => runs.length >= count && (await hasEnded())).finally(() => stop.abort());
    await running;
    return runs.splice(0).toSorted().join(", ");
  };
  const nextHours = async () => (await syncs.list()).map(({ nextDue }) => nextDue / HOUR_MS).join();
  return { clock, logger, q, syncs, run, nextHours };
}

/** Lets the lease run out on the client's clock just as the next claim is accepted. Returns a count of the claims. */
function loseNextClaim(t: TestContext): () => number {
  const isHeld = t.mock.method(Holder.prototype, "isHeld");
  const commit = Holder.prototype.commit; // oxlint-disable-line typescript/unbound-method
  let claims = 0;
  t.mock.method(Holder.prototype, "commit", async function (this: Holder, ...args: Parameters<typeof commit>) {
    const result = await commit.apply(this, args);
    if (++claims === 1) isHeld.mock.mockImplementationOnce(() => false);
    return result;
  });
  return () => claims;
}

test("neither a change nor a pause loses the due times that are overdue", async (t) => {
  const { clock, logger, syncs, run, nextHours } = groupOf(t);
  for (const key of ["changed", "plain", "resumed"]) await syncs.set(key, at(4));
  clock.hour = 72;
  await syncs.set("changed", at(5));
  await syncs.pause("resumed");
  assert.equal(await nextHours(), "52,4,Infinity");
  await syncs.resume("resumed");
  assert.equal(await run(3), "changed 52 2, plain 52 2, resumed 52 2");
  assert.equal(logger.lines.filter((line) => line.includes("makes up for 2 earlier due times")).length, 3);
  assert.equal(await nextHours(), "77,76,76");
});

test("overdue times add up over several changes, count only once, and leave out those of a pause", async (t) => {
  const { clock, syncs, run } = groupOf(t);
  await syncs.set("a", at(4));
  clock.hour = 48;
  await syncs.set("a", at(5));
  clock.hour = 72;
  await syncs.pause("a");
  clock.hour = 120;
  await syncs.set("a", at(6));
  clock.hour = 240;
  await syncs.resume("a");
  clock.hour = 288;
  assert.equal(await run(1), "a 270 4");
  await syncs.set("a", at(7));
  clock.hour = 300;
  assert.equal(await run(1), "a 295 0");
});

test("a run that was returned is still owed after a change", async (t) => {
  const { clock, q, syncs, run } = groupOf(t);
  await syncs.set("a", at(4));
  clock.hour = 30;
  await syncs.set("a", at(5));
  await q.put(RUNS + schedulePath("sync", "a"), JSON.stringify({ due: 28 * HOUR_MS, missed: 1, state: "returned" }));
  assert.equal(await run(1), "a 28 1");
});

for (const [state, expected] of [
  ["paused", "a 72 3"],
  ["not due", "a 0 0"],
]) {
  test(`an extra run that cannot begin after its claim is claimed again, if the schedule is ${state}`, async (t) => {
    const { clock, syncs, run, nextHours } = groupOf(t);
    await syncs.set("a", at(4));
    if (state === "paused") {
      clock.hour = 72;
      await syncs.pause("a");
    }
    await syncs.trigger("a");
    const claims = loseNextClaim(t);
    assert.deepEqual([await run(1), claims()], [expected, 2]);
    await syncs.resume("a");
    assert.equal(await nextHours(), String(clock.hour + 4));
  });
}

test("a trigger causes a run although its clock is behind that of the last one", async (t) => {
  const { clock, syncs, run, nextHours } = groupOf(t);
  await syncs.set("a", at(4));
  clock.hour = 2;
  await syncs.trigger("a");
  assert.equal(await run(1), "a 2 0");
  clock.hour = 1;
  await syncs.trigger("a");
  assert.equal(await nextHours(), String((2 * HOUR_MS + 1) / HOUR_MS));
});

test("the log says so if it has not counted all missed due times", async (t) => {
  const { clock, logger, syncs, run } = groupOf(t);
  await syncs.set("a", { cron: "* * * * *" });
  clock.hour = 18;
  await run(1);
  assert.match(logger.lines.join(), /makes up for at least 1001 earlier due times/);
});

test("retireJob refuses a stored schedule, and names the call that deletes it", async (t) => {
  const { q, syncs } = groupOf(t);
  await syncs.set("eu/7", at(4));
  await assert.rejects(q.retireJob("sync/eu/7"), { code: "refused", message: /schedules\("sync"\).delete\("eu.7"\)/ });
  assert.deepEqual([await q.retireJob("sync/eu/8"), (await syncs.list()).length], [false, 1]);
});

test("the event loop goes on while an instance takes over thousands of schedules", async (t) => {
  // Unlike `connect`, this gives a client in memory the real clock. The constructor is internal.
  const backend = new StoreBackend(new MemoryStore("thousands"), 10_000);
  await using q: Quorate = Reflect.construct(Quorate, [backend, 10_000, consoleLog]);
  await Promise.all(Array.from({ length: 2000 }, (_, n) => q.schedules("sync").set(String(n), 2 ** 48)));
  let [started, inTurn, most] = [0, 0, 0];
  t.mock.method(Job.prototype, "start", () => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0));
    [started, most] = [started + 1, Math.max(most, ++inTurn)];
  });
  void q.schedules("sync").run(() => {});
  await until(() => started === 2000);
  assert.ok(most <= 1000, `${most} schedules in one turn`);
});

test("a change begins again if an overdue run is claimed between its read and its write", async (t) => {
  const { clock, syncs, run, nextHours } = groupOf(t);
  await syncs.set("a", at(1));
  clock.hour = 2;
  const load = JobKeys.prototype.load; // oxlint-disable-line typescript/unbound-method
  const { mock } = t.mock.method(JobKeys.prototype, "load");
  let loadsBeforeWrite = 0;
  mock.mockImplementationOnce(async function (this: JobKeys, ...args: Parameters<typeof load>) {
    const snapshot = await load.apply(this, args);
    assert.equal(await run(1), "a 1 0");
    loadsBeforeWrite = mock.callCount();
    return snapshot;
  });
  await syncs.set("a", at(5));
  assert.equal(mock.callCount(), loadsBeforeWrite + 1);
  assert.equal(await nextHours(), "5");
});

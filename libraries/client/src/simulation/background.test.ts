/** Tests schedules, outages and shutdowns in virtual time, which begins at midnight UTC on 1 January 2030. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { pause } from "@quorate/calls";
import { simulate, type TestContext } from "quorate/testing";

import type { CronSchedule, Run } from "../index.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";

const CALM = { seeds: 1, faults: [], nodes: 1 } as const;
const ORIGIN = Date.UTC(2030, 0);

/** Runs an instance from one virtual second to another. Returns each run as its due second and its `missed`. */
async function deploy({ cluster }: TestContext, schedule: CronSchedule | number, from: number, to: number) {
  await pause(ORIGIN + 1000 * from - Date.now());
  const runs: (readonly [number, number])[] = [];
  await using q = cluster.connect();
  const signal = AbortSignal.timeout(1000 * (to - from));
  await q.every("report", schedule, ({ due, missed }) => runs.push([(due - ORIGIN) / 1000, missed]), { signal });
  return runs.join(" ");
}

test("a cron job waits for its first due time, and makes up only the latest after an outage", () =>
  simulate(CALM, async (context) => {
    const schedule = { cron: "*/10 * 1 * * *", timeZone: "Europe/Berlin" };
    assert.equal(await deploy(context, schedule, 3, 7), "");
    assert.equal(await deploy(context, schedule, 13, 23), "10,0 20,0");
    assert.equal(await deploy(context, schedule, 53, 57), "50,2");
  }));

test("a changed cron schedule owes no run for the time before it was deployed", () =>
  simulate(CALM, async (context) => {
    assert.equal(await deploy(context, 10_000, 3, 7), "0,0");
    assert.equal(await deploy(context, { cron: "*/10 * * * * *" }, 13, 23), "20,0");
    assert.equal(await deploy(context, { cron: "5-59/10 * * * * *" }, 27, 37), "35,0");
    assert.equal(await deploy(context, 10_000, 37, 43), "40,0");
  }));

test("an assertion that fails in a job fails the simulation", async () => {
  const run = simulate(CALM, ({ cluster }) => cluster.connect().every("report", 1000, () => assert.fail("no paper")));
  await assert.rejects(run, /no paper/);
});

test("a client logs an outage soon, once a minute for all its activities, and its end", () =>
  simulate(CALM, async ({ cluster }) => {
    const logger = new RecordingLogger();
    const q = cluster.connect({ logger });
    const ended = Promise.all([
      q.every("report", 60_000, () => {}),
      q.lead("mailer", ({ signal }) => once(signal, "abort")),
    ]);
    await Promise.all([q.live("limits/"), q.register("web", "a:80"), pause(3000)]);
    const lines = (): string[] => logger.lines.map((line) => line.replace(/[,:] (and keeps|it was).*/, ""));
    const [outage, loss] = [
      "warn: the client cannot reach the server",
      "warn: the lock mailer was lost while its work ran",
    ];
    assert.deepEqual(logger.lines, []);
    cluster.crash("n1");
    await pause(4500);
    assert.deepEqual(lines(), [outage]);
    await pause(90_000);
    cluster.restart("n1");
    await pause(20_000);
    assert.deepEqual(lines(), [outage, loss, outage, "warn: the client has reached the server again"]);
    await Promise.all([q.close(), ended]);
  }));

test("lead's timeoutMs limits only the wait for the first term, and a call with a long timeout outlasts an outage", () =>
  simulate(CALM, async ({ cluster }) => {
    const q = cluster.connect({ timeoutMs: 1000 });
    const term = async ({ signal }: { readonly signal: AbortSignal }) => pause(8000).then(() => signal.aborted);
    assert.equal(await q.lead("mailer", term, { timeoutMs: 5000 }), false);
    cluster.crash("n1");
    const options = { timeoutMs: 60_000, ttlMs: 2000 };
    const calls = Promise.all([q.lease(options).then((lease) => lease.isCertain), q.lock("a", () => true, options)]);
    await pause(15_000);
    cluster.restart("n1");
    assert.deepEqual(await calls, [true, true]);
  }));

test("after close has timed out, a leadership is neither handed over nor renewed", () =>
  simulate(CALM, async ({ cluster }) => {
    const [q, next] = [cluster.connect(), cluster.connect()];
    await new Promise((elected) => void q.lead("mailer", () => new Promise(() => elected(true)), { ttlMs: 8500 }));
    const electedAt = Date.now();
    await q.close({ timeoutMs: 100 });
    const waitedMs = (await next.lead("mailer", () => Date.now() - electedAt))!;
    // The TTL was rounded up to 9 s.
    assert.ok(waitedMs > 8500 && waitedMs < 11_000, `the next leader began after ${waitedMs} ms`);
  }));

test("close aborts running work when a fifth of its time is left, or three seconds", () =>
  simulate(CALM, async ({ cluster }) => {
    const abortedAfter = async (timeoutMs: number | undefined): Promise<number> => {
      const q = cluster.connect();
      return q.lock("job", async ({ signal }) => {
        const [aborted, startMs] = [once(signal, "abort"), Date.now()];
        void q.close({ timeoutMs });
        await aborted;
        return Date.now() - startMs;
      });
    };
    assert.deepEqual(
      [await abortedAfter(undefined), await abortedAfter(5000), await abortedAfter(25_000)],
      [8000, 4000, 22_000],
    );
  }));

test("an interrupted run is repeated soon after its lock has expired, and not only at the next due time", () =>
  simulate(CALM, async ({ cluster, host }) => {
    const options = { repeatInterrupted: true, ttlMs: 3000 };
    const runner = host("a", () => cluster.connect().every("report", 60_000, () => pause(30_000), options));
    await pause(5000);
    await using q = cluster.connect();
    const repeated = new Promise<Run>((resolve) => void q.every("report", 60_000, resolve, options));
    await pause(5000);
    runner.crash();
    assert.deepEqual([(await repeated).due, Date.now() < ORIGIN + 20_000], [ORIGIN, true]);
  }));

test("a run that ends after it has lost its lock leaves the record of the next run alone", () =>
  simulate(CALM, async ({ cluster }) => {
    const logger = new RecordingLogger();
    await using slow = cluster.connect({ logger });
    await using q = cluster.connect({ logger });
    const stop = new AbortController();
    const job = slow.every("report", 10_000, () => pause(12_000), { value: "slow", signal: stop.signal });
    await pause(3000);
    stop.abort();
    await q.breakLock("report");
    void q.every("report", 10_000, () => {}, { value: "next" });
    await job;
    const [{ lastRun } = assert.fail()] = await q.jobs("report");
    assert.deepEqual([lastRun?.due, lastRun?.instance, lastRun?.outcome], [ORIGIN + 10_000, "next", "succeeded"]);
  }));

test("a job takes turns with an earlier release, whose records have no outcome", () =>
  simulate(CALM, async ({ cluster }) => {
    await using q = cluster.connect({ logger: new RecordingLogger() });
    const key = "report.schedule/last-run";
    await q.put(key, JSON.stringify({ due: ORIGIN - 10_000, missed: 0, state: "ended" }));
    const second = (time: number | undefined): number | undefined => time && (time - ORIGIN) / 1000;
    const runs: unknown[] = [];
    /** The earlier release knows only these fields, and drops all others when it claims a run. */
    const runAsEarlier = async (dueSecond: number, state: "ended" | "claimed"): Promise<void> => {
      const due = ORIGIN + 1000 * dueSecond;
      await pause(due - 500 - Date.now());
      await q.lock("report", async (lock) => {
        await pause(due - Date.now());
        const { version, due: lastDue, missed, state: lastState } = JSON.parse((await q.get(key))!);
        assert.deepEqual([version ?? 1, lastDue, missed, lastState], [1, due - 10_000, 0, "ended"]);
        const record = { due, missed: 0, state: "claimed", id: `earlier-${due}` };
        await lock.put(key, JSON.stringify(record));
        await pause(3000);
        await lock.put(key, JSON.stringify({ ...record, state }));
      });
    };
    void q.every("report", 10_000, ({ due, missed, previous, lastSucceededDue }) =>
      runs.push([second(due), missed, second(previous?.due), previous?.outcome, second(lastSucceededDue)]),
    );
    await runAsEarlier(20, "ended");
    await runAsEarlier(40, "claimed");
    await pause(20_000);
    assert.deepEqual(runs.slice(1), [
      [10, 0, 0, "succeeded", 0],
      [30, 0, undefined, undefined, undefined],
      [50, 0, 40, "interrupted", undefined],
      [60, 0, 50, "succeeded", 50],
    ]);
  }));

test("the death of an instance that is not running a job does not delay that job", () =>
  simulate({ ...CALM, seeds: 5 }, async ({ cluster, host }) => {
    const dues: number[] = [];
    let runner = "";
    const instances = new Map(
      ["a", "b", "c", "d"].map((name) => {
        const work = ({ due }: Run): unknown => (dues.push(due), (runner = name), pause(1500));
        return [name, host(name, () => cluster.connect().every("report", 2000, work))];
      }),
    );
    await pause(ORIGIN + 4700 - Date.now());
    while (instances.size > 1) {
      const bystander = [...instances.keys()].find((name) => name !== runner)!;
      instances.get(bystander)!.crash();
      instances.delete(bystander);
      await pause(4000);
    }
    assert.deepEqual(
      dues.slice(-7).map((due) => (due - ORIGIN) / 1000),
      [4, 6, 8, 10, 12, 14, 16],
    );
  }));

test("after the death of the instance that runs a job, another reports the run and takes over", () =>
  simulate(CALM, async ({ cluster, host }) => {
    for (const [name, periodMs, repeatInterrupted, withinMs] of [
      ["often", 1000, false, 12_000],
      ["daily", 86_400_000, false, 21_000],
      ["repeated", 86_400_000, true, 15_000],
    ] as const) {
      const options = { repeatInterrupted };
      const dying = host(name, () => cluster.connect().every(name, periodMs, () => pause(1e6), options));
      await pause(500);
      const logger = new RecordingLogger();
      const runs: Run[] = [];
      void cluster.connect({ logger }).every(name, periodMs, (run) => runs.push(run), options);
      await pause(5000);
      dying.crash();
      await pause(withinMs);
      assert.equal(logger.lines.filter((line) => line.includes("was interrupted")).length, 1, name);
      assert.equal(runs[0]?.previous?.outcome, name === "daily" ? undefined : "interrupted");
    }
  }));

test("a job gets its turn although the application always has a call waiting for its lock", () =>
  simulate(CALM, async ({ cluster }) => {
    const q = cluster.connect();
    const signal = AbortSignal.timeout(30_000);
    const use = async (): Promise<void> => {
      while (!signal.aborted) await q.lock("invoices", () => pause(100));
    };
    let runs = 0;
    await Promise.all([use(), use(), cluster.connect().every("invoices", 10_000, () => runs++, { signal })]);
    assert.equal(runs, 3);
  }));

test("the next due time follows the schedule of the instance that started last", () =>
  simulate(CALM, async (context) => {
    const nextDue = async () => ((await context.cluster.connect().jobs("report"))[0]!.nextDue - ORIGIN) / 1000;
    await deploy(context, 10_000, 3, 7);
    assert.equal(await nextDue(), 10);
    await deploy(context, 3_600_000, 8, 9);
    assert.equal(await nextDue(), 3600);
    await deploy(context, { cron: "*/5 * * * *" }, 13, 14);
    await pause(400_000);
    assert.equal(await nextDue(), 300);
  }));

test("jobs that are due at the same time spread over the instances", () =>
  simulate(CALM, async ({ cluster }) => {
    const signal = AbortSignal.timeout(30_000);
    const runs = [0, 0, 0];
    const jobs = runs.flatMap((_, instance) => {
      const q = cluster.connect();
      return ["a", "b", "c"].map((name) => q.every(name, 1000, () => runs[instance]!++, { signal }));
    });
    await Promise.all(jobs);
    assert.ok(Math.min(...runs) > 10, runs.join());
  }));

test("all instances log a run that hangs, once a minute, and with maxRunMs the job goes on", () =>
  simulate(CALM, async ({ cluster }) => {
    const loggers = [new RecordingLogger(), new RecordingLogger()];
    let runs = 0;
    const work = (): unknown => ++runs === 1 && new Promise(() => {});
    for (const logger of loggers) void cluster.connect({ logger }).every("report", 10_000, work, { maxRunMs: 95_000 });
    await pause(90_000);
    const overdue = loggers.map(({ lines }) => lines.filter((line) => line.includes("report is overdue")).length);
    assert.deepEqual([runs, overdue], [1, [2, 2]]);
    await pause(12_000);
    assert.equal(runs, 3);
  }));

for (const [outageMs, ttlMs] of [
  [4000, 2000],
  [12_000, 10_000],
  [60_000, 10_000],
] as const) {
  test(`discovery keeps its addresses while all servers are frozen for ${outageMs} ms, and then drops a dead one`, () =>
    simulate({ seeds: 3, faults: [] }, async ({ cluster, host }) => {
      for (const address of ["a", "b"]) await cluster.connect().register("web", address, { ttlMs });
      const dying = host("dying", () =>
        cluster
          .connect()
          .register("web", "c", { ttlMs })
          .then(() => pause(1e6)),
      );
      await pause(1000);
      const lists: string[] = [];
      const web = await cluster.connect().discover("web", (addresses) => lists.push(addresses.join()));
      assert.equal(web.addresses.join(), "a,b,c");
      dying.crash();
      for (const name of cluster.nodes) cluster.pause(name);
      await pause(outageMs);
      cluster.heal();
      await pause(30_000);
      assert.deepEqual(lists, ["a,b"]);
    }));
}

test("a free lock takes two writes, and all permits of a semaphore are in use at once", () =>
  simulate(CALM, async ({ cluster }) => {
    const q = cluster.connect();
    const before = await q.put("invoices/1", "");
    await q.lock("invoices", () => {});
    assert.equal(await q.put("invoices/2", ""), before + 3);
    let [inside, most] = [0, 0];
    const work = async (): Promise<void> => {
      most = Math.max(most, ++inside);
      await pause(100);
      inside--;
    };
    const startMs = Date.now();
    await Promise.all(Array.from({ length: 100 }, () => q.semaphore("pool", 50, work)));
    assert.ok(most === 50 && Date.now() - startMs < 300, `${most} permits, ${Date.now() - startMs} virtual ms`);
  }));

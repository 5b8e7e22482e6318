/**
 * Tests of `tryLock`, `semaphore`, `every`, `register`, `discover`, connection states and shutdown, for all backends.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { hasCode } from "@quorate/calls";
import { until } from "@quorate/testkit/wait";

import type { EveryOptions, Lock, Quorate, Run } from "../index.ts";
import { RecordingLogger } from "./logger.fixture.ts";
import { interrupt, type Server, type StartServer } from "./servers.fixture.ts";

type Case = (server: Server) => Promise<void>;

/** A period longer than the time since 1970, so that a whole test falls within the first period. */
const ONE_PERIOD_MS = 2 ** 50;

/** The test cases. They share one server, so each uses its own key and lock names. */
const CASES: Readonly<Record<string, Case>> = {
  async "tryLock runs its work only if the lock is free, and leaves no trace otherwise"({ client }) {
    const [a, b] = [client(), client()];
    const outer = await a.tryLock("try", async () => {
      const inner = await b.tryLock("try", () => assert.fail("the lock is held"));
      return [inner, (await a.locks("try"))[0]?.waiting];
    });
    assert.deepEqual(outer, { isAcquired: true, value: [{ isAcquired: false }, 0] });
    assert.deepEqual(await b.tryLock("try", () => {}), { isAcquired: true, value: undefined });
  },

  async "a semaphore admits as many as it has permits, and the others in their order"({ client }) {
    const q = client();
    const began: number[] = [];
    const ends: (() => void)[] = [];
    const calls: Promise<number>[] = [];
    const waiting = async () => (await q.locks("pool"))[0]?.waiting;
    for (let n = 0; n < 5; n++) {
      const work = async (): Promise<number> => {
        began.push(n);
        await new Promise<void>((resolve) => ends.push(resolve));
        return n;
      };
      calls.push(client().semaphore("pool", 2, work));
      await until(async () => (n < 2 ? began.length === n + 1 : (await waiting()) === n - 1));
    }
    // The first holder outlasts all others.
    for (let n = 1; n < 4; n++) {
      assert.equal(began.length, n + 1);
      ends[n]!();
      await until(() => began.length > n + 1);
    }
    for (const end of ends) end();
    assert.deepEqual(
      [await Promise.all(calls), began],
      [
        [0, 1, 2, 3, 4],
        [0, 1, 2, 3, 4],
      ],
    );
    assert.deepEqual(await q.locks("pool"), []);
    await assert.rejects(
      q.semaphore("pool", 0, () => {}),
      RangeError,
    );
  },

  async "a client can stop waiting for a permit, and a lost permit fences its holder"(server) {
    const q = server.client();
    const work = async ({ name, put }: Lock): Promise<void> => {
      const stop = new AbortController();
      const waiting = q.semaphore("seats", 1, () => assert.fail("no permit"), { signal: stop.signal });
      await until(async () => (await q.locks(name))[0]?.waiting === 1);
      stop.abort();
      await assert.rejects(waiting, { code: "cancelled" });
      await server.client().breakLock(name);
      await q.semaphore("seats", 1, (next) => next.put("seat", "next"));
      await put("seat", "late");
    };
    await assert.rejects(q.semaphore("seats", 1, work), { code: "lost" });
    assert.equal(await q.get("seat"), "next");
  },

  async "a job runs once per period while its instances shut down, and skipped periods are counted"({ client }) {
    const periodMs = 30;
    const runs: Run[] = [];
    const copies = [client(), client(), client()].map((q) => {
      let own = 0;
      return q.every("tick", periodMs, async (run) => {
        assert.ok(run.due <= Date.now());
        if (runs.push(run) === 2) await pause(3 * periodMs);
        if (++own === 3) void q.close();
      });
    });
    await Promise.all(copies);
    assert.equal(runs.length, 9);
    assertSchedule(runs, periodMs);
    assert.ok(runs[2]!.missed > 0);
  },

  async "an interrupted run is repeated only with repeatInterrupted, and a finished run is never repeated"(server) {
    /** Counts how often the job runs when its first holder loses the lock during the run. */
    const count = async (name: string, options: EveryOptions): Promise<number> => {
      const q = server.client();
      const stop = new AbortController();
      let runs = 0;
      const work = async ({ due, signal }: Run): Promise<void> => {
        assert.equal(due, 0);
        if (++runs === 1) await Promise.all([once(signal, "abort"), server.client().breakLock(name)]);
      };
      const job = q.every(name, ONE_PERIOD_MS, work, { ...options, signal: stop.signal });
      await until(() => runs > 0);
      if (options.repeatInterrupted === true) {
        await until(async () => (await q.jobs(name))[0]?.lastRun?.outcome === "succeeded");
      }
      const other = server.client().every(name, ONE_PERIOD_MS, work, { ...options, signal: stop.signal });
      // Wait long enough that the job would have run again by now, if its interrupted run were going to be repeated.
      await pause(400);
      stop.abort();
      await Promise.all([job, other]);
      return runs;
    };
    const counts = [count("once", {}), count("again", { repeatInterrupted: true })];
    assert.deepEqual(await Promise.all(counts), [1, 2]);
  },

  async "the error of a run is logged, and the same instance runs the next period"({ client }) {
    const logger = new RecordingLogger();
    const q = client({ logger });
    const failure = new Error("no paper");
    const stop = new AbortController();
    const dues: number[] = [];
    const work = ({ due }: Run): void => {
      if (dues.push(due) < 3) throw failure;
      stop.abort();
    };
    await q.every("print", 20, work, { repeatInterrupted: true, signal: stop.signal });
    assert.equal(new Set(dues).size, 3);
    assert.deepEqual(logger.errors, [failure, failure]);
    assert.match(logger.lines[0]!, /^error: the job print, due at .*Z, has thrown an error/);
    await assert.rejects(q.every("print", 0.5, work), RangeError);
  },

  async "discover follows registrations, with each address once"({ client }) {
    const [a, b, reader] = [client(), client(), client()];
    const first = await a.register("web", "b:80");
    await a.register("web/admin", "other:80");
    const lists: (readonly string[])[] = [];
    const web = await reader.discover("web", (addresses) => lists.push(addresses));
    assert.deepEqual(web.addresses, ["b:80"]);
    // Register the same address twice, like a process that restarts before its old registration has expired.
    await b.register("web", "b:80");
    await first.close();
    await b.register("web", "a:80");
    await until(() => web.addresses.includes("a:80") && web.addresses.length > 1);
    assert.deepEqual(lists.at(-1), ["a:80", "b:80"]);
    await b.close();
    await until(() => web.addresses.length === 0);
    await assert.rejects(a.register("web", ""), TypeError);
  },

  async "close ends registrations first, then waits for work and for writes"({ client }) {
    const [q, other] = [client(), client()];
    const states: string[] = [];
    q.onState(({ type }) => states.push(type));
    await until(() => states.length > 0);
    await q.register("api", "a:80");
    const api = await other.discover("api");
    let closing = Promise.resolve();
    await q.semaphore("requests", 2, async ({ signal, put }) => {
      closing = q.close();
      assert.ok(!signal.aborted);
      await until(() => api.addresses.length === 0);
      await put("last-request", "served");
    });
    await closing;
    assert.deepEqual(states, ["connected", "closed"]);
    const writer = client();
    await Promise.all([writer.put("last-write", "kept"), writer.close()]);
    assert.deepEqual([await other.get("last-request"), await other.get("last-write")], ["served", "kept"]);
  },

  async "a job holds its lock only during a run, and waits for a run that was started by hand"({ client }) {
    const [q, button] = [client(), client()];
    const stop = new AbortController();
    const busy: boolean[] = [];
    const isBusy = async (): Promise<boolean> => !(await button.tryLock("report", () => {})).isAcquired;
    const { job } = await button.lock("report", async () => {
      const every = q.every("report", ONE_PERIOD_MS, async () => busy.push(await isBusy()), { signal: stop.signal });
      await until(async () => (await q.locks("report"))[0]?.waiting === 1);
      assert.deepEqual(busy, []);
      return { job: every };
    });
    await until(async () => busy.length > 0 && (await q.locks("report")).length === 0);
    assert.deepEqual([busy, await isBusy()], [[true], false]);
    stop.abort();
    await job;
  },

  async "a run that hangs is logged, and with maxRunMs it is fenced and the schedule goes on"({ client }) {
    const logger = new RecordingLogger();
    const q = client({ logger });
    const stop = new AbortController();
    const runs: Run[] = [];
    const work = (run: Run): unknown => (runs.push(run) === 1 ? new Promise(() => {}) : stop.abort());
    await q.every("hanging", 20, work, { maxRunMs: 100, repeatInterrupted: true, signal: stop.signal });
    assert.ok(runs[0]!.signal.aborted && runs[1]!.due > runs[0]!.due);
    await assert.rejects(runs[0]!.put("late", ""), { code: "lost" });
    assert.match(
      logger.lines.join("\n"),
      /^warn: the job hanging is overdue.*\nerror: .*maxRunMs of 100 ms.*\nwarn: .* was interrupted.*$/,
    );
  },

  async "a run that has reached its maxRunMs keeps its lock for the lock-delay"({ client }) {
    const q = client({ logger: new RecordingLogger() });
    const stop = new AbortController();
    let holders: number | undefined;
    const work = async ({ signal }: Run): Promise<void> => {
      await once(signal, "abort");
      await pause(100);
      holders = (await q.locks("slow"))[0]?.holders.length;
      stop.abort();
    };
    await q.every("slow", ONE_PERIOD_MS, work, { maxRunMs: 10, lockDelayMs: 10_000, signal: stop.signal });
    assert.equal(holders, 1);
  },

  async "close lets holders and runs finish, but a leader steps down and no run begins"({ client }) {
    const logger = new RecordingLogger();
    const [q, other] = [client({ logger }), client()];
    const finish = new AbortController();
    let working = 0;
    const work = async ({ name, signal, put }: Lock): Promise<boolean> => {
      working++;
      await once(finish.signal, "abort");
      await put(`finished/${name}`, (await q.get("none")) ?? "");
      return signal.aborted;
    };
    const leading = q.lead("drained-leader", ({ signal }) => (working++, once(signal, "abort")));
    const calls = [
      q.lock("drained-lock", work),
      q.semaphore("drained-pool", 2, work),
      q.every("drained-job", 20, work),
    ];
    await until(() => working === 4);
    const closing = q.close();
    await Promise.all([
      leading,
      ...[q.lead("late", work), q.every("late", 20, work)].map((call) => assert.rejects(call, { code: "closed" })),
    ]);
    await other.lead("drained-leader", () => {});
    // The end of an `await using` block does not cut the work off either.
    const again = q[Symbol.asyncDispose]();
    finish.abort();
    assert.deepEqual(await Promise.all([...calls, closing, again]), [false, false, undefined, undefined, undefined]);
    assert.deepEqual([working, (await other.list({ prefix: "finished/" })).length], [4, 3]);
    assert.equal((await other.jobs("drained-job"))[0]!.lastRun?.outcome, "succeeded");
    assert.deepEqual(await other.locks({ prefix: "drained-" }), []);
    assert.doesNotMatch(logger.lines.join(), /interrupted|stopped waiting/);
  },

  async "during close, a run keeps its place in a lock's queue, and takes further locks"({ client }) {
    const [q, other] = [client(), client()];
    const billed: string[] = [];
    const bill = ({ name, signal }: Lock): unknown => signal.aborted || billed.push(name);
    const work = async (): Promise<void> => {
      await q.lock("customer-1", bill);
      await q.tryLock("customer-2", bill);
      await q.semaphore("customer-3", 2, bill);
    };
    const ending = await other.lock("customer-1", async () => {
      const job = q.every("billing", ONE_PERIOD_MS, work);
      await until(async () => (await other.locks("customer-1"))[0]?.waiting === 1);
      return [job, q.close({ timeoutMs: 60_000 })];
    });
    await Promise.all(ending);
    assert.deepEqual(billed, ["customer-1", "customer-2", "customer-3"]);
    assert.equal((await other.jobs("billing"))[0]!.lastRun?.outcome, "succeeded");
  },

  async "no work begins after close, whether its call was waiting or comes later"({ client }) {
    const [q, other] = [client(), client()];
    const [begun, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    let late = 0;
    const work = (): number => late++;
    const calls = (): Promise<unknown>[] => [
      q.lock("queued", work),
      q.lock(["free", "queued"], work),
      q.semaphore("queued", 2, work),
      q.acquire("queued").then((lock) => (work(), lock.close())),
    ];
    const running = q.lock("queued", ({ signal }) => (begun.resolve(), finish.promise.then(() => signal.aborted)));
    await begun.promise;
    const waiting = calls();
    await until(async () => (await other.locks("queued"))[0]?.waiting === waiting.length);
    const closing = q.close({ timeoutMs: 60_000 });
    const ended = Promise.allSettled([...waiting, ...calls(), q.tryLock("unused", work)]);
    finish.resolve();
    const codes = (await ended).map((result) => result.status === "rejected" && hasCode(result.reason, "closed"));
    await closing;
    assert.deepEqual([late, await running, new Set(codes)], [0, false, new Set([true])]);
    assert.deepEqual([await other.locks("queued"), await other.locks("free")], [[], []]);
  },

  async "a run that fails because its client is closing is interrupted, and can be repeated"({ client }) {
    const wrap = (cause: unknown): never => assert.fail(new Error("no lease", { cause }));
    for (const [name, fail, outcome] of [
      ["refused", (q: Quorate) => q.lease(), "interrupted"],
      ["wrapped", (q: Quorate) => q.lease().catch(wrap), "interrupted"],
      ["own-fault", () => assert.fail("no paper"), "failed"],
    ] as const) {
      const logger = new RecordingLogger();
      const [q, next] = [client({ logger }), client({ logger })];
      const options = { repeatInterrupted: true };
      await q.every(name, ONE_PERIOD_MS, () => (void q.close({ timeoutMs: 60_000 }), fail(q)), options);
      assert.equal((await next.jobs(name))[0]!.lastRun?.outcome, outcome);
      assert.match(logger.lines.join("\n"), outcome === "failed" ? /^error: .*$/ : /^warn: .* was interrupted: .*$/);
      if (outcome === "interrupted") await next.every(name, ONE_PERIOD_MS, () => void next.close(), options);
    }
  },

  async "lead resolves when it is closed or cancelled, however its function ends"({ client }) {
    const ownError = new Error("a library's own way to report an abort");
    const endings = {
      returns: ({ signal }: Lock) => once(signal, "abort").then(() => "result"),
      rethrows: ({ signal }: Lock) => once(signal, "abort").then(() => signal.throwIfAborted()),
      wraps: ({ signal }: Lock) => pause(600_000, undefined, { signal }),
      fails: ({ signal }: Lock) => once(signal, "abort").then(() => assert.fail(ownError)),
    };
    for (const how of ["drained", "closed", "cancelled"]) {
      const logger = new RecordingLogger();
      const q = client({ logger });
      const stop = new AbortController();
      let leaders = 0;
      const lead = (name: string, work: (leader: Lock) => unknown): Promise<unknown> =>
        q.lead(`${how}-${name}`, (leader) => (leaders++, work(leader)), { signal: stop.signal });
      const calls = Object.entries(endings).map(([name, work]) => lead(name, work));
      calls.push(lead("returns", () => "the candidate was elected"));
      await until(async () => leaders === 4 && (await q.locks(`${how}-returns`))[0]?.waiting === 1);
      if (how === "cancelled") stop.abort();
      else void q.close(how === "drained" ? { timeoutMs: 60_000 } : {});
      assert.deepEqual(await Promise.all(calls), ["result", undefined, undefined, undefined, undefined]);
      assert.deepEqual(logger.errors, [ownError]);
    }
  },

  async "a shutdown rejects none of the calls that an application leaves running"({ address, client }) {
    for (const options of [{}, { timeoutMs: 60_000 }]) {
      const logger = new RecordingLogger();
      const q = client({ logger });
      await Promise.all([q.live("left/"), q.register("left", "a:80"), q.discover("left"), q.lease()]);
      const changes = address.startsWith("zookeeper:") ? undefined : await q.watch("left");
      // These two have not reached the server yet.
      const calls = [q.lead("left-leader", () => assert.fail()), q.every("left-job", 20, () => assert.fail())];
      const [change] = await Promise.all([changes?.next(), ...calls, q.close(options)]);
      assert.deepEqual([change?.value, logger.lines], [undefined, []]);
    }
  },

  async "a second call of close, with no time, aborts the work that the first is letting finish"({ client }) {
    const q = client();
    await q.lock("impatient", async ({ signal }) => {
      void q.close({ timeoutMs: 600_000 });
      const waiting = q.lock("impatient", () => {});
      assert.ok(!signal.aborted);
      void q.close();
      assert.ok(!signal.aborted);
      void q.close({ timeoutMs: 0 });
      assert.ok(signal.aborted);
      await assert.rejects(waiting, { code: "closed" });
    });
  },

  async "a run that close cuts off is logged, and the next run can tell"({ client }) {
    for (const [index, close] of [interrupt, (q: Quorate) => q.close({ timeoutMs: 1500 })].entries()) {
      const name = `cut-off-${index}`;
      const logger = new RecordingLogger();
      const q = client({ logger });
      const runs: Run[] = [];
      const work = (run: Run): unknown => runs.push(run) === 2 && once(run.signal, "abort");
      const job = q.every(name, 20, work, { value: "old" });
      await until(() => runs.length === 2);
      await Promise.all([close(q), job]);
      assert.match(logger.lines.join(), /warn: the job cut-off-\w+, due at .*Z, was interrupted: .*closed/);
      const next = client({ logger });
      await next.every(name, 20, (run) => void (runs.push(run), next.close({ timeoutMs: 10_000 })));
      const { previous, lastSucceededDue } = runs[2]!;
      assert.deepEqual([previous?.outcome, previous?.due, previous?.instance], ["interrupted", runs[1]!.due, "old"]);
      assert.equal(lastSucceededDue, runs[0]!.due);
    }
  },

  async "jobs shows each job's last run, the run in progress and the next due time"({ client }) {
    const [q, reader] = [client({ logger: new RecordingLogger() }), client()];
    const stop = new AbortController();
    const options = { signal: stop.signal, value: "web-1" };
    const yearly = { cron: "0 4 1 1 *", timeZone: "UTC" };
    let runs = 0;
    const jobs = [
      q.every("shown/good", ONE_PERIOD_MS, () => pause(20), options),
      q.every(
        "shown/bad",
        20,
        ({ signal }) => (++runs === 1 ? assert.fail("no paper") : once(signal, "abort")),
        options,
      ),
      q.every("shown/slow", ONE_PERIOD_MS, ({ signal }) => once(signal, "abort"), { ...options, maxRunMs: 10 }),
      q.every("shown/new", { cron: yearly.cron }, () => {}, options),
    ];
    const read = () => reader.jobs({ prefix: "shown/" });
    const outcomes = async () => (await read()).map(({ name, lastRun }) => `${name} ${lastRun?.outcome}`).join();
    const expected = "shown/bad failed,shown/good succeeded,shown/new undefined,shown/slow timedOut";
    await until(async () => runs === 2 && (await outcomes()) === expected);
    const [bad, good, fresh] = await read();
    assert.deepEqual(
      [bad!.running?.instance, bad!.nextDue - bad!.running!.due, bad!.lastSucceededDue],
      ["web-1", 20, undefined],
    );
    const { startedAt, durationMs, ...lastRun } = good!.lastRun!;
    assert.deepEqual(lastRun, { due: 0, outcome: "succeeded", instance: "web-1" });
    assert.ok(startedAt <= Date.now() && durationMs! > 0);
    assert.deepEqual(
      [good!.schedule, good!.nextDue, good!.running, good!.lastSucceededDue],
      [ONE_PERIOD_MS, ONE_PERIOD_MS, undefined, 0],
    );
    assert.deepEqual(
      [fresh!.schedule, new Date(fresh!.nextDue).toISOString().slice(4)],
      [yearly, "-01-01T04:00:00.000Z"],
    );
    stop.abort();
    await Promise.all(jobs);
    assert.equal(bad!.lastRun?.error, "no paper");
    assert.deepEqual([await reader.retireJob("shown/good"), await reader.retireJob("shown/good")], [true, false]);
    assert.deepEqual(await reader.jobs("shown/good"), []);
  },

  async "a run whose instance has died is shown as interrupted, and the next instance logs it once"({ client }) {
    const [dead, reader] = [client({ logger: new RecordingLogger() }), client()];
    await new Promise(
      (begun) => void dead.every("killed", ONE_PERIOD_MS, () => new Promise(() => begun(true)), { value: "web-1" }),
    );
    await dead.close({ timeoutMs: 0 });
    assert.equal((await reader.jobs("killed"))[0]!.running?.instance, "web-1");
    await reader.breakLock("killed");
    const [{ running, lastRun } = assert.fail()] = await reader.jobs("killed");
    assert.deepEqual([running, lastRun?.outcome, lastRun?.durationMs], [undefined, "interrupted", undefined]);
    const logger = new RecordingLogger();
    const stop = new AbortController();
    const jobs = [0, 1].map(() =>
      client({ logger }).every("killed", ONE_PERIOD_MS, () => assert.fail(), { signal: stop.signal }),
    );
    await until(async () => logger.lines.length > 0 && (await reader.locks("killed")).length === 0);
    stop.abort();
    await Promise.all(jobs);
    assert.match(
      logger.lines.join("\n"),
      /^warn: the job killed, .* was interrupted: its instance "web-1" has died.*$/,
    );
  },

  async "a job's definition has a version, and q.jobs refuses one of a later version"({ client }) {
    const q = client();
    const [key, stop] = ["__quorate/jobs/v1/definitions/listed", new AbortController()];
    await client({ logger: new RecordingLogger() }).every("listed", 1000, () => stop.abort(), { signal: stop.signal });
    const entry: object = JSON.parse((await q.get(key))!);
    assert.deepEqual({ ...entry, since: 0 }, { version: 1, name: "listed", schedule: 1000, since: 0 });
    await q.put(key, JSON.stringify({ ...entry, owner: "a field of a later release" }));
    assert.equal((await q.jobs("listed"))[0]?.schedule, 1000);
    await q.put(key, JSON.stringify({ ...entry, version: 2 }));
    await assert.rejects(q.jobs("listed"), { code: "refused", message: /later release: upgrade Quorate/ });
    await q.delete(key);
  },

  async "a job accepts the record of a later release"({ client }) {
    const q = client();
    await q.put("__quorate/jobs/v1/runs/later", '{ "host": "web-1", "state": "ended", "missed": 0, "due": 1000 }');
    const stop = new AbortController();
    await q.every("later", 1000, () => stop.abort(), { signal: stop.signal });
  },
};

/** @param server - The server's name, used in the test titles. */
export function testRecipes(server: string, start: StartServer): void {
  test(`${server}: recipes`, async (t) => {
    const started = await start(t);
    for (const [title, run] of Object.entries(CASES)) await t.test(title, () => run(started));
  });
}

/** Asserts that each run has a later period than the previous run, and that `missed` counts the periods in between. */
function assertSchedule(runs: readonly Run[], periodMs: number): void {
  for (const [index, { due, missed }] of runs.entries()) {
    assert.equal(due % periodMs, 0);
    assert.ok(missed >= 0);
    if (index > 0) assert.equal(due, runs[index - 1]!.due + (missed + 1) * periodMs);
  }
}

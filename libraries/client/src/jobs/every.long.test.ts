import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { Etcd } from "../etcd/etcd.ts";
import { QuorateError, type Run } from "../index.ts";
import type { Commit } from "../backend.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";
import { startNode } from "../suites/servers.fixture.ts";
import { Validity } from "../validity.ts";

const DEFINITION = "__quorate/jobs/v1/definitions/job";
const RECORD = "__quorate/jobs/v1/runs/job";

for (const [content, advice] of [
  ["something else", /: delete it/],
  ['{"version":2,"due":0,"missed":0,"state":"ended"}', /: upgrade Quorate/],
] as const) {
  test(`a job outlasts refusals of its election and of its record, and logs them: ${content}`, async (t) => {
    const logger = new RecordingLogger();
    const q = (await startNode(t)).client({ logger });
    await q.put(RECORD, content);
    const full = new QuorateError("refused", "database space exceeded");
    t.mock.method(Etcd.prototype, "enqueue", () => Promise.reject(full), { times: 1 });
    let runs = 0;
    const job = q.every("job", 60_000, () => runs++);
    await until(() => advice.test(logger.lines.join()));
    await q.delete(RECORD);
    await until(() => runs > 0);
    assert.match(logger.lines.join(), /space exceeded/);
    await q.close();
    await job;
  });
}

test("a job runs although its user may not write the list of jobs, and says so once", async (t) => {
  const logger = new RecordingLogger();
  const q = (await startNode(t)).client({ logger });
  const read = Etcd.prototype.read; // oxlint-disable-line typescript/unbound-method
  let isDenied = true;
  t.mock.method(Etcd.prototype, "read", function (this: Etcd, ...args: Parameters<typeof read>) {
    if (isDenied && args[0] === DEFINITION) throw new QuorateError("refused", "permission denied");
    return read.apply(this, args);
  });
  let runs = 0;
  const job = q.every("job", 200, () => runs++);
  await until(() => runs > 2);
  assert.equal(logger.lines.filter((line) => line.includes("the job job is refused")).length, 1);
  isDenied = false;
  await until(async () => (await q.jobs("job")).length === 1);
  await Promise.all([q.close({ timeoutMs: 10_000 }), job]);
});

test("a job that is still being listed ends when its client begins to close", async (t) => {
  const q = (await startNode(t)).client();
  const read = Etcd.prototype.read; // oxlint-disable-line typescript/unbound-method
  let answer: (() => void) | undefined;
  t.mock.method(Etcd.prototype, "read", async function (this: Etcd, ...args: Parameters<typeof read>) {
    if (args[0] === DEFINITION) await new Promise<void>((resolve) => (answer = resolve));
    return read.apply(this, args);
  });
  let hasEnded = false;
  void q.every("job", 200, () => {}).then(() => (hasEnded = true));
  await until(() => answer !== undefined);
  const closed = q.close({ timeoutMs: 3_600_000 });
  await until(() => hasEnded).finally(answer);
  await closed;
});

test("describing many jobs leaves room for the client's other calls", async (t) => {
  const q = (await startNode(t)).client();
  const define = (_: unknown, i: number) =>
    q.put(DEFINITION + i, JSON.stringify({ name: `job${i}`, schedule: 1000, since: 0 }));
  await Promise.all(Array.from({ length: 600 }, define));
  const read = Etcd.prototype.read; // oxlint-disable-line typescript/unbound-method
  let [pending, most] = [0, 0];
  t.mock.method(Etcd.prototype, "read", function (this: Etcd, ...args: Parameters<typeof read>) {
    most = Math.max(most, ++pending);
    return read.apply(this, args).finally(() => pending--);
  });
  assert.equal((await q.jobs({ prefix: "" })).length, 600);
  assert.ok(most > 1 && most <= 250, `${most} reads were pending at once`);
});

test("a new cron schedule begins after the last run, even if this clock is behind, and sets no timer that overflows", async (t) => {
  const q = (await startNode(t)).client();
  const due = Date.now() + 100 * 86_400_000;
  await q.put(RECORD, JSON.stringify({ due, missed: 0, state: "ended" }));
  const timers = t.mock.method(globalThis, "setTimeout");
  const job = q.every("job", { cron: "* * * * * *", timeZone: "Asia/Tokyo" }, () => assert.fail("it is not due"));
  await until(async () => (await q.get(RECORD))!.includes("cron"));
  const expected = { due, missed: 0, state: "ended", cron: "* * * * * * Asia/Tokyo" };
  assert.deepEqual(JSON.parse((await q.get(RECORD))!), expected);
  await until(() => timers.mock.calls.some((call) => call.arguments[1] === 1000));
  await q.close();
  await job;
  assert.ok(timers.mock.calls.every((call) => (call.arguments[1] ?? 0) < 2 ** 31));
});

test("a run is made up if its leader loses the lock between recording and starting it", async (t) => {
  const q = (await startNode(t)).client();
  const commit = Etcd.prototype.commit; // oxlint-disable-line typescript/unbound-method
  const leftMs = t.mock.getter(Validity.prototype, "leftMs");
  const states: string[] = [];
  t.mock.method(Etcd.prototype, "commit", async function (this: Etcd, request: Commit) {
    const result = await commit.call(this, request, undefined);
    const [change] = request.changes;
    if (change?.type !== "put" || change.key !== RECORD) return result;
    states.push(JSON.parse(Buffer.from(change.value).toString()).state);
    // The lease runs out on this client's clock just as the first record is accepted.
    if (states.length === 1) leftMs.mock.mockImplementationOnce(() => 0);
    return result;
  });
  const runs: number[] = [];
  const job = q.every("job", 100 * 86_400_000, ({ missed }) => runs.push(missed));
  await until(() => states.includes("ended"));
  await q.close();
  await job;
  assert.deepEqual([states, runs], [["claimed", "returned", "claimed", "ended"], [0]]);
});

test("a run waits until it is due if the clock is set back while its record is being saved", async (t) => {
  const q = (await startNode(t)).client();
  const commit = Etcd.prototype.commit; // oxlint-disable-line typescript/unbound-method
  const now = Date.now.bind(Date);
  let behindMs = 0;
  t.mock.method(Date, "now", () => now() - behindMs);
  t.mock.method(Etcd.prototype, "commit", async function (this: Etcd, request: Commit) {
    const result = await commit.call(this, request, undefined);
    const [change] = request.changes;
    // The step is longer than one pause of the schedule, so that the run has to wait more than once.
    if (change?.type === "put" && change.key === RECORD)
      behindMs ||= now() - JSON.parse(Buffer.from(change.value).toString()).due + 1300;
    return result;
  });
  const wasDue: boolean[] = [];
  const job = q.every("job", 60_000, ({ due }) => wasDue.push(Date.now() >= due));
  await until(() => wasDue.length > 0);
  await q.close();
  await job;
  assert.deepEqual(wasDue, [true]);
});

test("a run that an earlier holder gives back unstarted is executed, or counted as missed if a later run is due", async (t) => {
  const q = (await startNode(t)).client();
  const periodMs = 100 * 86_400_000;
  const due = Math.floor(Date.now() / periodMs) * periodMs;
  await q.put(RECORD, JSON.stringify({ due, missed: 2, state: "claimed", startedAt: Date.now() }));
  await q.put(
    RECORD.replace(/job$/, "old-job"),
    JSON.stringify({ due: due - 2 * periodMs, missed: 2, state: "returned" }),
  );
  const runs: number[][] = [];
  const work = (run: Run): unknown => runs.push([run.due, run.missed]);
  const jobs = ["job", "old-job"].map((name) => q.every(name, periodMs, work, { ttlMs: 2000 }));
  await until(async () => runs.length === 1 && (await q.get(RECORD))!.includes("interrupted"));
  await q.put(RECORD, JSON.stringify({ due, missed: 2, state: "returned" }));
  await until(() => runs.length === 2);
  await q.close();
  await Promise.all(jobs);
  assert.deepEqual(runs, [
    [due, 4],
    [due, 2],
  ]);
});

test("close waits for a pending read, and lead resolves to undefined if its work outlasts close", async (t) => {
  const node = await startNode(t);
  const [reader, q] = [node.client(), node.client()];
  assert.deepEqual(await Promise.all([reader.get("none"), reader.close()]), [undefined, undefined]);
  assert.equal(await q.lead("mailer", () => q.close({ timeoutMs: 0 }).then(() => "late")), undefined);
});

test("the error of an interrupted run is logged, unless the run has only obeyed its signal", async (t) => {
  const logger = new RecordingLogger();
  const q = (await startNode(t)).client({ logger });
  const interrupt = async (name: string, fail: (signal: AbortSignal) => void): Promise<void> => {
    const stop = new AbortController();
    const work = ({ signal }: { readonly signal: AbortSignal }): void => {
      stop.abort();
      fail(signal);
    };
    await q.every(name, 60_000, work, { signal: stop.signal });
  };
  const error = new Error("the cleanup has failed");
  await interrupt("obedient", (signal) => signal.throwIfAborted());
  await interrupt("failing", () => assert.fail(error));
  assert.deepEqual(logger.errors, [error]);
});

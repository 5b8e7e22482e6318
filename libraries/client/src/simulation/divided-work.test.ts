/** Tests how shares and stored schedules move, in virtual time, which begins at midnight UTC on 1 January 2030. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { pause } from "@quorate/calls";
import { simulate, type TestContext } from "quorate/testing";

import type { Quorate, Run } from "../index.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";

const CALM = { seeds: 1, faults: [], nodes: 1 } as const;
const ORIGIN = Date.UTC(2030, 0);
const ITEMS = Array.from({ length: 30 }, (_, n) => String(n));

/** Starts five instances that share the items, and waits until they have settled. */
async function fleet({ cluster, host }: TestContext) {
  const owners = new Map<string, string>();
  const count = { starts: 0, instances: 0 };
  const start = () => {
    const name = `web${++count.instances}`;
    const client = Promise.withResolvers<Quorate>();
    const process = host(name, () => {
      const q = cluster.connect({ logger: new RecordingLogger() });
      client.resolve(q);
      return q.share(
        "streams",
        ITEMS,
        (item, { signal }) => (count.starts++, owners.set(item, name), once(signal, "abort")),
      );
    });
    return { name, process, close: () => client.promise.then((q) => q.close()) };
  };
  const instances = Array.from({ length: 5 }, start);
  /** Waits, and returns the sizes of the shares, and how many items have moved since the last call. */
  const after = async (ms: number): Promise<string> => {
    await pause(ms);
    const sizes = Array.from(Map.groupBy(owners.values(), String).values(), ({ length }) => length);
    const text = `${sizes.toSorted((a, b) => a - b).join()} after ${count.starts} moves`;
    count.starts = 0;
    return text;
  };
  assert.match(await after(15_000), /^6,6,6,6,6 /);
  return { instances, start, after };
}

test("a rolling deployment moves each item once if instances start first, and few more if they stop first", () =>
  simulate(CALM, async (context) => {
    const { instances, start, after } = await fleet(context);
    for (const old of instances.splice(0)) {
      instances.push(start());
      await pause(3000);
      await old.close();
    }
    assert.equal(await after(15_000), "6,6,6,6,6 after 30 moves");
    for (const old of instances.splice(0)) {
      await old.close();
      await pause(2000);
      instances.push(start());
      await pause(2000);
    }
    const [, moves] = /^6,6,6,6,6 after (\d+)/.exec(await after(15_000)) ?? assert.fail();
    assert.ok(Number(moves) <= 45, moves);
  }));

test("a closing instance hands over at once, and a crash moves only the dead instance's items", () =>
  simulate(CALM, async (context) => {
    const { instances, after } = await fleet(context);
    void instances[0]!.close();
    assert.equal(await after(200), "7,7,8,8 after 6 moves");
    instances[1]!.process.crash();
    assert.match(await after(12_000), /^10,10,10 after [78] moves/);
    assert.equal(await after(60_000), "10,10,10 after 0 moves");
  }));

test("an instance that was frozen takes nothing back before the others have settled", () =>
  simulate(CALM, async (context) => {
    const { instances, after } = await fleet(context);
    instances[0]!.process.pause();
    assert.equal(await after(20_000), "7,7,8,8 after 6 moves");
    instances[0]!.process.resume();
    assert.equal(await after(5000), "7,7,8,8 after 0 moves");
    assert.equal(await after(10_000), "6,6,6,6,6 after 6 moves");
  }));

test("an instance whose key was deleted publishes it again", () =>
  simulate(CALM, async (context) => {
    const { after } = await fleet(context);
    const q = context.cluster.connect();
    const members = () => q.list({ prefix: "__quorate/members/" });
    await q.delete((await members())[0]!.key);
    assert.match(await after(45_000), /^6,6,6,6,6 /);
    assert.equal((await members()).length, 5);
  }));

test("the pause before a function starts again grows, and is short again after a long run", () =>
  simulate(CALM, async ({ cluster }) => {
    const [logger, stop] = [new RecordingLogger(), new AbortController()];
    let runs = 0;
    const work = (): unknown => (++runs === 10 ? pause(31_000) : runs === 11 && stop.abort());
    await cluster.connect({ logger }).share("streams", ["a"], work, { signal: stop.signal });
    assert.equal(
      logger.lines.map((line) => /in (\d+) ms/.exec(line)?.[1]).join(),
      "250,500,1000,2000,4000,8000,16000,30000,30000,250",
    );
  }));

test("a stored schedule makes up only its latest due time, and logs the others", () =>
  simulate(CALM, async ({ cluster }) => {
    const logger = new RecordingLogger();
    const syncs = cluster.connect({ logger }).schedules("sync");
    await syncs.set("a", { cron: "*/10 * * * * *" });
    await pause(35_000);
    // An application may set all its schedules whenever it starts.
    await syncs.set("a", { cron: "*/10 * * * * *", timeZone: "UTC" });
    const runs: number[][] = [];
    await syncs.run(({ due, missed }) => runs.push([due - ORIGIN, missed]), { signal: AbortSignal.timeout(10_000) });
    assert.deepEqual(runs.join(" "), "30000,2 40000,0");
    assert.match(logger.lines.join("\n"), /^warn: the job sync.a, .* makes up for 2 earlier due times.*$/);
  }));

test("a long run goes on when its bucket moves, and the new owner waits for it", () =>
  simulate(CALM, async ({ cluster }) => {
    const [old, next] = [0, 1].map(() => cluster.connect({ logger: new RecordingLogger() }));
    const events: string[] = [];
    await old!.schedules("sync").set("a", 3_600_000);
    void old!
      .schedules("sync")
      .run(({ signal }) => pause(20_000).then(() => events.push(`aborted: ${signal.aborted}`)));
    await old!.schedules("sync").trigger("a");
    await pause(1000);
    void next!.schedules("sync").run(({ previous }) => events.push(`after: ${previous?.outcome}`));
    void old!.close({ timeoutMs: 60_000 });
    await next!.schedules("sync").trigger("a");
    await pause(25_000);
    assert.deepEqual(events, ["aborted: false", "after: succeeded"]);
  }));

test("the run of a killed instance is reported, and repeated if that is wanted, unless its schedule is paused", () =>
  simulate(CALM, async ({ cluster, host }) => {
    const admin = cluster.connect().schedules("sync");
    for (const key of ["repeated", "paused"]) await admin.set(key, 100_000);
    const options = { repeatInterrupted: true };
    const dying = host("dying", () =>
      cluster
        .connect()
        .schedules("sync")
        .run(() => pause(1e6), options),
    );
    await pause(105_000);
    await admin.pause("paused");
    dying.crash();
    const logger = new RecordingLogger();
    const runs: Run[] = [];
    void cluster
      .connect({ logger })
      .schedules("sync")
      .run((run) => runs.push(run), options);
    await pause(30_000);
    assert.deepEqual(
      runs.map(({ name, due }) => [name, due - ORIGIN]),
      [["sync/repeated", 100_000]],
    );
    assert.equal(logger.lines.filter((line) => line.includes("was interrupted")).length, 2);
  }));

test("a retired job that is scheduled again waits for its next due time", () =>
  simulate(CALM, async ({ cluster }) => {
    const q = cluster.connect();
    let runs = 0;
    const deploy = (ms: number) =>
      q.every("report", { cron: "* * * * *" }, () => runs++, { signal: AbortSignal.timeout(ms) });
    await deploy(70_000);
    await q.retireJob("report");
    assert.deepEqual(await q.list({ prefix: "__quorate/jobs/" }), []);
    await pause(120_000);
    await deploy(20_000);
    assert.equal(runs, 1);
  }));

test("a schedule that waits for its lock leaves its slot to the others, and runs once it has both", () =>
  simulate(CALM, async ({ cluster }) => {
    const q = cluster.connect({ logger: new RecordingLogger() });
    const syncs = q.schedules("sync");
    const byHand = await q.acquire("sync/held");
    await Promise.all([syncs.set("held", 2 ** 48), syncs.set("other", 2 ** 48)]);
    await syncs.trigger("held");
    const events: string[] = [];
    const work = async ({ name }: Run): Promise<void> => {
      events.push(name);
      if (name === "sync/held") return;
      await byHand.close();
      await pause(5000);
      // The schedule that now waits for this run's slot must not keep its lock meanwhile.
      await q.lock("sync/held", () => events.push("locked"));
    };
    void syncs.run(work, { concurrency: 1 });
    await pause(20_000);
    await syncs.trigger("other");
    await pause(20_000);
    assert.deepEqual(events, ["sync/other", "locked", "sync/held"]);
  }));

test("a schedule that waits for a slot past its next due time is logged as overdue", () =>
  simulate(CALM, async ({ cluster }) => {
    const logger = new RecordingLogger();
    const syncs = cluster.connect({ logger }).schedules("sync");
    await Promise.all([syncs.set("slow", 5000), syncs.set("waiting", 8000)]);
    void syncs.run(() => pause(30_000), { concurrency: 1 });
    await pause(20_000);
    assert.match(logger.lines.join("\n"), /the job sync.waiting is overdue, because .* concurrency/);
  }));

test("an instance no longer runs the schedules of a bucket that it has given up", () =>
  simulate(CALM, async ({ cluster }) => {
    const admin = cluster.connect().schedules("sync");
    await Promise.all(ITEMS.map((key) => admin.set(key, 10_000)));
    const runs: [key: string, instance: string][] = [];
    for (const instance of ["first", "second"]) {
      const q = cluster.connect({ logger: new RecordingLogger() });
      void q.schedules("sync").run(({ key }) => runs.push([key, instance]));
      await pause(3000);
    }
    await pause(50_000);
    const owners = new Set(runs.map(([, instance]) => instance));
    assert.deepEqual([runs.length, new Set(runs.map(String)).size, owners.size], [5 * ITEMS.length, ITEMS.length, 2]);
  }));

/** Tests of `share`, of stored schedules, and of where jobs keep their records, for all backends. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import type { Lock, Quorate, ScheduleRun } from "../index.ts";
import { RecordingLogger } from "./logger.fixture.ts";
import type { Server, StartServer } from "./servers.fixture.ts";

const AT_ONCE = { settleMs: 0 };
const YEARLY = { cron: "0 4 1 1 *", timeZone: "Europe/Berlin" };
/** A period longer than the time since 1970, so that a whole test falls within the first period. */
const ONE_PERIOD_MS = 2 ** 50;
const names = (length: number): string[] => Array.from({ length }, (_, n) => String(n));

/** Notes which instance runs each item, and fails if two do. */
class Owners {
  readonly of = new Map<string, string>();
  readonly overlaps: string[] = [];
  private readonly tokens = new Map<string, number>();

  workOf(instance: string): (item: string, lock: Lock) => Promise<void> {
    return async (item, { signal, token, put }) => {
      if (this.of.has(item) || token <= (this.tokens.get(item) ?? 0)) this.overlaps.push(item);
      this.tokens.set(item, token);
      this.of.set(item, instance);
      await once(signal, "abort");
      // The lock lasts until the function has ended.
      await put(`stopped/${item}`, instance).finally(() => this.of.delete(item));
    };
  }

  /** Waits until the instances have shares of these sizes, in any order. */
  async reach(...sizes: number[]): Promise<void> {
    const textOf = (numbers: number[]): string => numbers.toSorted((a, b) => a - b).join();
    const counts = () => Array.from(Map.groupBy(this.of.values(), String).values(), ({ length }) => length);
    await until(`the shares are ${sizes.join()}`, () => textOf(counts()) === textOf(sizes));
    assert.deepEqual(this.overlaps, []);
  }
}

/** The test cases. They share one server, so each uses its own names. */
const CASES: Readonly<Record<string, (server: Server) => Promise<void>>> = {
  async "a list is divided evenly, and a closing instance hands its items over"({ client }) {
    const [owners, logger] = [new Owners(), new RecordingLogger()];
    const join = (name: string): [Quorate, Promise<void>] => {
      const q = client({ logger });
      return [q, q.share("list", names(10), owners.workOf(name), AT_ONCE)];
    };
    const [first, ended] = join("a");
    await owners.reach(10);
    const [[second], [third]] = [join("b"), join("c")];
    await owners.reach(4, 3, 3);
    const before = new Map(owners.of);
    await Promise.all([first.close(), ended]);
    await owners.reach(5, 5);
    for (const [item, owner] of before) assert.ok(owner === "a" || owners.of.get(item) === owner);
    await Promise.all([second.close(), third.close()]);
    assert.deepEqual([logger.lines, await client().list({ prefix: "__quorate/members/v1/share/list/" })], [[], []]);
  },

  async "the keys below a prefix are divided as they come and go"({ client }) {
    const [owners, q, stop] = [new Owners(), client(), new AbortController()];
    const options = { ...AT_ONCE, signal: stop.signal };
    const calls = ["a", "b"].map((name) =>
      client().share("keys", { prefix: "tenants/" }, owners.workOf(name), options),
    );
    for (const key of ["1", "2", "3", "eu/4"]) await q.put(`tenants/${key}`, "");
    await owners.reach(2, 2);
    assert.equal((await q.locks("keys/eu/4"))[0]?.holders.length, 1);
    for (const [item, owner] of new Map(owners.of)) if (owner === "a") await q.delete(`tenants/${item}`);
    await owners.reach(1, 1);
    stop.abort();
    await Promise.all(calls);
    assert.equal(owners.of.size, 0);
  },

  async "an item that only one instance knows runs there"({ client }) {
    const [owners, old, next] = [new Owners(), client(), client()];
    void old.share("lists", ["both-1", "both-2", "old"], owners.workOf("old"), AT_ONCE);
    void next.share("lists", ["new-1", "new-2", "both-1", "both-2"], owners.workOf("new"), AT_ONCE);
    await owners.reach(2, 3);
    assert.deepEqual(
      ["old", "new-1", "new-2"].map((item) => owners.of.get(item)),
      ["old", "new", "new"],
    );
    await Promise.all([old.close(), next.close()]);
  },

  async "work that throws, returns or loses its lock starts again, and disturbs no other item"({ client }) {
    const logger = new RecordingLogger();
    const q = client({ logger });
    const starts: string[] = [];
    const work = async (item: string, { name, signal }: Lock): Promise<void> => {
      const isFirst = !starts.includes(item);
      starts.push(item);
      if (isFirst && item === "throws") throw new Error("no route");
      if (isFirst && item === "returns") return;
      await Promise.all([once(signal, "abort"), isFirst && item === "broken" && q.breakLock(name)]);
    };
    void q.share("faulty", ["throws", "returns", "broken", "fine"], work);
    await until(() => starts.length === 7);
    await q.close();
    assert.deepEqual(starts.toSorted().join(), "broken,broken,fine,returns,returns,throws,throws");
    assert.match(
      logger.lines.toSorted().join("\n"),
      /^error: .*faulty.throws has thrown an error; it starts again in 250 ms\nwarn: the lock faulty.broken was lost.*\nwarn: .*faulty.returns has returned.*$/,
    );
  },

  async "share refuses wrong items"({ client }) {
    const share = (items: unknown, options = {}) => client().share("wrong", items as never, () => {}, options);
    for (const items of ["tenants/", [1], { prefix: 1 }, { prefix: "", more: 1 }, new Set(["a"]), null, undefined])
      await assert.rejects(share(items), { name: "TypeError", message: /item|prefix/ });
    await assert.rejects(share(names(100_000)), /RangeError.*pass their prefix/);
    await assert.rejects(share([], { settleMs: -1 }), RangeError);
  },

  async "stored schedules are divided among the instances, and each due time runs once"({ client }) {
    const [admin, logger] = [client().schedules("ticks"), new RecordingLogger()];
    await Promise.all(names(20).map((key) => admin.set(key, 500)));
    const runs: (ScheduleRun & { instance: number })[] = [];
    const instances = [client({ logger }), client({ logger })];
    const busy = [0, 0];
    let most = 0;
    for (const [instance, q] of instances.entries()) {
      const work = async (run: ScheduleRun): Promise<void> => {
        runs.push({ ...run, instance });
        most = Math.max(most, ++busy[instance]!);
        await run.put(`ticked/${run.key}`, "").finally(() => busy[instance]!--);
      };
      void q.schedules("ticks").run(work, { concurrency: 3 });
    }
    const byKey = () => [...Map.groupBy(runs, ({ key }) => key).values()];
    await until(
      () =>
        byKey().filter(({ length }) => length > 1).length === 20 &&
        new Set(runs.map(({ instance }) => instance)).size === 2,
    );
    await Promise.all(instances.map((q) => q.close()));
    for (const own of byKey())
      for (const [n, { due, missed }] of own.entries())
        if (n > 0) assert.equal(due, own[n - 1]!.due + 500 * (missed + 1));
    assert.deepEqual([most <= 3, logger.errors], [true, []]);
    assert.ok((await admin.list()).every(({ lastRun }) => lastRun?.outcome === "succeeded"));
  },

  async "a schedule can be changed, paused, triggered, resumed and deleted, and no change aborts its run"({ client }) {
    const [q, other] = [client({ logger: new RecordingLogger() }), client()];
    const [syncs, key] = [other.schedules("sync"), "eu/7 ü"];
    const runs: ScheduleRun[] = [];
    let finish = Promise.withResolvers<void>();
    void q.schedules("sync").run((run) => (runs.push(run), finish.promise));
    await syncs.set(key, YEARLY);
    const created = await syncs.get(key);
    assert.deepEqual([created?.name, created?.schedule, created?.isPaused], [`sync/${key}`, YEARLY, false]);
    assert.match(new Date(created!.nextDue).toISOString(), /-01-01T03:00/);

    await syncs.pause(key);
    await syncs.trigger(key);
    await until(() => runs.length === 1);
    await syncs.set(key, 20);
    await Promise.all([syncs.trigger(key), syncs.trigger(key)]);
    assert.deepEqual(
      [(await syncs.get(key))?.running?.due, runs[0]!.key, runs[0]!.signal.aborted],
      [runs[0]!.due, key, false],
    );
    finish.reject(new Error("no route"));
    const failed = await until(async () =>
      (await syncs.list()).find(({ nextDue, running }) => nextDue === Infinity && !running),
    );
    assert.deepEqual([runs.length, failed.isPaused, failed.schedule, failed.lastRun?.error], [2, true, 20, "no route"]);
    assert.deepEqual(await other.jobs({ prefix: "sync/eu" }), await other.jobs(`sync/${key}`));
    assert.deepEqual(
      (await other.jobs({ prefix: "syn" })).map(({ name }) => name),
      [`sync/${key}`],
    );

    finish = Promise.withResolvers();
    const resumedAt = Date.now();
    await syncs.resume(key);
    const { due, missed, signal } = await until(() => runs[2]);
    assert.ok(due - 20 * missed > resumedAt, "the pause is neither made up nor counted");
    assert.deepEqual([await syncs.delete(key), await syncs.delete(key), signal.aborted], [true, false, false]);
    finish.resolve();
    await q.close();
    assert.deepEqual([runs.length, await other.list({ prefix: "__quorate/jobs/v1/runs/sync%2F/" })], [3, []]);
    await assert.rejects(syncs.pause(key), { code: "refused", message: /has no schedule/ });
    await assert.rejects(syncs.set(key, { cron: "0 9 1-7 * 1" }), /RangeError.*ambiguous/);
    await assert.rejects(syncs.set("x".repeat(600), 20), RangeError);
    assert.throws(() => other.schedules("a/b"), TypeError);
    assert.deepEqual(await syncs.list(), []);
  },

  async "a run that is overdue when its schedule changes still takes place"({ client }) {
    const syncs = client().schedules("overdue");
    await syncs.set("a", 20);
    const { nextDue } = (await syncs.get("a"))!;
    await until(() => Date.now() > nextDue);
    await syncs.set("a", YEARLY);
    const stop = new AbortController();
    await syncs.run(({ due }) => stop.abort(due), { signal: stop.signal });
    assert.ok(stop.signal.reason >= nextDue && stop.signal.reason % 20 === 0);
  },

  async "an unreadable schedule stops no other"({ client }) {
    const logger = new RecordingLogger();
    const q = client({ logger });
    const syncs = q.schedules("damaged");
    await syncs.set("good", 20);
    const [{ key } = assert.fail()] = await q.list({ prefix: "__quorate/jobs/v1/definitions/damaged%2F/" });
    await q.put(key.replace(/good$/, "bad"), "{");
    const stop = new AbortController();
    await syncs.run(() => stop.abort(), { signal: stop.signal });
    assert.match(String(logger.errors), /bad does not describe a scheduled job/);
    await q.delete(key.replace(/good$/, "bad"));
  },

  async "a job that deletes all keys runs once, and no list, live map or watch shows its records"({ address, client }) {
    const q = client();
    const changed: string[] = [];
    await q.delete({ prefix: "" });
    await using live = await q.live("", (key) => changed.push(key));
    await using watch = address.startsWith("zookeeper:") ? undefined : await q.watch({ prefix: "" });
    let runs = 0;
    for (const each of [client(), client(), client()]) {
      void each.every("cache/flush", ONE_PERIOD_MS, (run) => (runs++, run.delete({ prefix: "" })));
      await until(async () => (await q.jobs("cache/flush"))[0]?.lastRun);
      await each.close();
    }
    await q.put("last", "");
    await until(() => live.has("last"));
    assert.deepEqual([runs, changed, (await q.list({ prefix: "" })).length], [1, ["last"], 1]);
    if (watch !== undefined) assert.equal((await watch.next()).value.key, "last");
  },
};

/** @param server - The server's name, used in the test titles. */
export function testSharing(server: string, start: StartServer): void {
  test(`${server}: shares and schedules`, async (t) => {
    const started = await start(t);
    for (const [title, run] of Object.entries(CASES)) await t.test(title, () => run(started));
  });
}

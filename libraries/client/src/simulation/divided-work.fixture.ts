/** The simulations of `share` and of stored schedules. `scenario.fixture.ts` describes their common form. */

import assert from "node:assert/strict";

import { pause } from "@quorate/calls";
import type { TestContext } from "quorate/testing";

import type { Lock, Quorate, ScheduleRun } from "../index.ts";
import { Holders } from "./holders.fixture.ts";
import {
  allReleased,
  contenders,
  endure,
  eventually,
  idle,
  loudly,
  pick,
  tolerate,
  TTL_MS,
} from "./scenario.fixture.ts";

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

/**
 * Hosts share the keys below a prefix, which an operator adds and removes, while they are deployed again and again.
 * Some functions end by themselves. An item must never have two owners, and in the end the shares must be even.
 */
export async function dividing(context: TestContext): Promise<void> {
  const holders = new Map<string, Holders>();
  /** The latest function of each item, with the instance that runs it, until it has ended. */
  const running = new Map<string, { readonly lock: Lock; readonly instance: Quorate }>();
  const phase = { isCalm: false };
  const stop = new AbortController();
  const done = contenders(context, async () => {
    while (!stop.signal.aborted) {
      const instance = context.cluster.connect({ timeoutMs: pick(2000, 10_000), logger: SILENT });
      const work = async ([item, lock]: readonly [string, Lock]): Promise<void> => {
        const checker = holders.getOrInsertComputed(item, () => new Holders());
        checker.begin(lock);
        const own = { lock, instance };
        running.set(item, own);
        await checker.work(lock, phase.isCalm ? Infinity : pick(300, Infinity, Infinity));
        // Stopping takes a while, and the successor has to wait for that. A write that succeeds proves that the lock
        // was still held after we had looked.
        await idle(200);
        const successor = running.get(item);
        // `assert.equal` would print both clients, which takes gigabytes.
        if ((await lock.put(`stopped/${item}`, "").catch(() => {})) !== undefined)
          assert.ok(successor === own, `the next owner of ${item} began before the last one had ended`);
        if (running.get(item) === own) running.delete(item);
      };
      const options = { ttlMs: TTL_MS, settleMs: pick(0, 500), signal: stop.signal };
      const sharing = instance.share("streams", { prefix: "tenants/" }, (...args) => loudly(work)(args), options);
      await idle(6000);
      if (phase.isCalm) await sharing;
      await Promise.all([instance.close(), sharing]);
    }
  });
  const q = context.cluster.connect();
  for (let n = 0; n < 7; n++) void idle(pick(1, 3000)).then(() => q.put(`tenants/${n}`, "").catch(tolerate));
  void idle(4000).then(() => q.delete("tenants/0").catch(tolerate));
  await endure(context);
  phase.isCalm = true;
  await pause(6000);
  await eventually("the shares are even, and have each item once", async () => {
    const items = (await q.list({ prefix: "tenants/" })).map(({ key }) => key.slice("tenants/".length));
    const held = new Map(
      (await q.locks({ prefix: "streams/" })).map(({ name, holders: [first] }) => [name, first?.token]),
    );
    const owners = items
      .flatMap((item) => running.get(item) ?? [])
      .filter(({ lock }) => held.get(lock.name) === lock.token);
    const sizes = Array.from(Map.groupBy(owners, ({ instance }) => instance).values(), ({ length }) => length);
    const isEven = Math.max(...sizes, 0) <= Math.ceil(items.length / 3) && sizes.length === Math.min(3, items.length);
    return owners.length === items.length && held.size === items.length && isEven;
  });
  stop.abort();
  await done;
  await allReleased(context);
}

const PERIOD_MS = 700;
const KEYS = ["a", "b", "c", "d"];
const CONCURRENCY = 2;

/** Checks that each due time of one schedule runs at most once, and is otherwise reported to the next run. */
class Account {
  readonly holders = new Holders();
  runs = 0;
  private latest: number | undefined;

  begin(run: ScheduleRun): void {
    const { key, due, missed, previous } = run;
    const { latest = -Infinity } = this;
    this.holders.begin(run);
    assert.ok(due > latest, `${key} ran for ${due} after ${latest}`);
    assert.ok(due <= Date.now(), `${key} ran before it was due`);
    assert.ok((previous?.due ?? -Infinity) >= latest, `the run of ${key} for ${latest} is not on record`);
    // A host can claim a run and crash before it begins. That run is then the previous one, and was interrupted.
    assert.ok(previous === undefined || previous.due === latest || previous.outcome === "interrupted");
    const expected = previous === undefined ? due : previous.due + PERIOD_MS * (missed + 1);
    assert.equal(due, expected, `a due time of ${key} was neither run nor reported`);
    this.latest = due;
    this.runs++;
  }
}

/**
 * Hosts run a group of schedules while they are deployed again and again. An operator keeps pausing and resuming a
 * further schedule, and triggers another one that is never due.
 */
export async function scheduling(context: TestContext): Promise<void> {
  const accounts = new Map(KEYS.map((key) => [key, new Account()]));
  const q = context.cluster.connect();
  const admin = q.schedules("sync");
  const phase = { isCalm: false, triggers: 0, triggered: [] as number[] };
  const stop = new AbortController();
  const done = contenders(context, async () => {
    while (!stop.signal.aborted) {
      const instance = context.cluster.connect({ timeoutMs: pick(2000, 10_000), logger: SILENT });
      let busy = 0;
      const work = async (run: ScheduleRun): Promise<void> => {
        assert.ok(++busy <= CONCURRENCY, "an instance has more runs at once than its concurrency");
        if (run.key === "manual") phase.triggered.push(run.due);
        const account = accounts.get(run.key);
        account?.begin(run);
        await account?.holders.work(run, pick(5, 5, 300, 1500));
        busy--;
      };
      const options = { ttlMs: pick(TTL_MS, 6000), concurrency: CONCURRENCY, signal: stop.signal };
      const running = instance.schedules("sync").run(loudly(work), options);
      await idle(8000);
      if (phase.isCalm) await running;
      await Promise.all([instance.close(), running]);
    }
  });
  const operating = operate(context, phase);
  await endure(context);
  phase.isCalm = true;
  for (const { holders } of accounts.values()) holders.isHurried = true;
  await operating;
  // A host whose clock was ahead may have claimed a due time in the future. No other run may start before that one.
  let nextDue = 0;
  await eventually("the schedules are listed", async () => {
    const all = (await admin.list()).filter(({ key }) => accounts.has(key));
    nextDue = Math.max(...all.map((each) => each.nextDue));
    return all.length === KEYS.length;
  });
  await pause(Math.max(0, nextDue - Date.now()));
  const before = Array.from(accounts.values(), ({ runs }) => runs);
  await eventually("every schedule runs again", () => [...accounts.values()].every(({ runs }, n) => runs > before[n]!));
  await eventually("no trigger is left", async () => (await admin.get("manual"))!.nextDue > Date.now() + 1e9);
  assert.ok(phase.triggered.length <= phase.triggers, "there were more extra runs than triggers");
  assert.equal(new Set(phase.triggered).size, phase.triggered.length, "a trigger has had two runs");
  stop.abort();
  await done;
  await allReleased(context);
  await checkPauses(q);
}

async function operate(context: TestContext, phase: { readonly isCalm: boolean; triggers: number }): Promise<void> {
  const admin = context.cluster.connect().schedules("sync");
  const periods = [...KEYS.map((key) => [key, PERIOD_MS] as const), ["toggled", 50], ["manual", 2 ** 48]] as const;
  const set = (key: string, periodMs: number): Promise<boolean> => admin.set(key, periodMs).then(() => true);
  await Promise.all(periods.map(([key, periodMs]) => eventually("a schedule is set", () => set(key, periodMs))));
  for (let round = 0; !phase.isCalm; round++) {
    await idle(150);
    await (round % 2 === 0 ? admin.pause("toggled") : admin.resume("toggled")).catch(tolerate);
    if (round % 5 > 0) continue;
    phase.triggers++;
    await admin.trigger("manual").catch(tolerate);
  }
}

/** Reads the history of the jobs' keys, and checks that no run was claimed while its schedule was paused. */
async function checkPauses(q: Quorate): Promise<void> {
  const end = "__quorate/jobs/end";
  await eventually("the end of the history is marked", () => q.put(end, "").then(() => true));
  let [isPaused, lastId] = [false, undefined as unknown];
  for await (const { key, value = "{}" } of await q.watch({ prefix: "__quorate/jobs/" }, { after: 1 })) {
    if (key === end) return;
    if (!key.endsWith("/toggled")) continue;
    const stored = JSON.parse(value);
    if (key.includes("/definitions/")) isPaused = stored.isPaused === true;
    else {
      assert.ok(!isPaused || stored.id === lastId, "a run was claimed after its pause");
      lastId = stored.id;
    }
  }
}

/** One simulation for each of the client's recipes. `scenario.fixture.ts` describes their common form. */

import assert from "node:assert/strict";

import { pause } from "@quorate/calls";
import type { TestContext } from "quorate/testing";

import type { LiveMap, Lock, Locks, Quorate, Run } from "../index.ts";
import { deploying } from "./deployments.fixture.ts";
import { dividing, scheduling } from "./divided-work.fixture.ts";
import { Holders, type LockCall } from "./holders.fixture.ts";
import {
  allReleased,
  connect,
  contenders,
  endure,
  eventually,
  idle,
  loudly,
  pick,
  type Scenario,
  tolerate,
  TTL_MS,
} from "./scenario.fixture.ts";
import { breaking, sharing } from "./shared-lease.fixture.ts";

export const RECIPES = {
  lock,
  semaphore,
  sharing,
  breaking,
  lead,
  every,
  deploying,
  dividing,
  scheduling,
  transferring,
  register,
  live,
} satisfies Record<string, Scenario>;

/** Hosts number their orders under a lock. They read the counter without a transaction, so only fencing protects it. */
async function lock(context: TestContext): Promise<void> {
  const holders = new Holders();
  const numbers = new Set<number>();
  const takeNumber = async (q: Quorate, held: Lock): Promise<void> => {
    const number = Number((await q.get("orders/last")) ?? 0) + 1;
    await held.put("orders/last", String(number));
    assert.ok(!numbers.has(number), `two holders have written the number ${number}`);
    numbers.add(number);
  };
  await takeTurns(context, holders, (q) => {
    const options = { ttlMs: TTL_MS, lockDelayMs: pick(0, 0, 0, 1000) };
    return holders.hold(
      pick<LockCall>(
        (work) => q.lock("orders", work, options),
        (work) => q.lock("orders", work, { ...options, signal: AbortSignal.timeout(pick(8, 500)) }),
        (work) => q.lock("orders", work, { ...options, timeoutMs: pick(8, 500, 5000) }),
        (work) => q.tryLock("orders", work, options),
      ),
      (held) => takeNumber(q, held).catch(tolerate),
    );
  });
}

/** Hosts move money between three accounts, under both accounts' locks, which they name in any order. */
async function transferring(context: TestContext): Promise<void> {
  const names = ["a", "b", "c"];
  const balance = async (q: Quorate, name: string): Promise<number> => Number((await q.get(`balances/${name}`)) ?? 0);
  const operator = context.cluster.connect();
  for (let n = 0; n < 6; n++) void idle(4000).then(() => operator.breakLock(pick(...names)).catch(tolerate));
  await takeTurns(context, new Holders(), async (q) => {
    const from = pick(...names);
    const to = pick(...names.filter((name) => name !== from));
    // The balances are read outside the transaction, so only fencing protects them.
    const transfer = async (locks: Locks): Promise<boolean> => {
      const [had, got] = [await balance(q, from), await balance(q, to)];
      await idle(pick(5, 400));
      await locks.txn((tx) => (tx.put(`balances/${from}`, String(had - 1)), tx.put(`balances/${to}`, String(got + 1))));
      return true;
    };
    let hasSucceeded = false;
    for (let n = 0; n < 4; n++)
      hasSucceeded = (await q.lock([from, to], transfer, { ttlMs: TTL_MS }).catch(tolerate)) ?? false;
    return hasSucceeded;
  });
  const balances = await persist(() => operator.list({ prefix: "balances/" }));
  assert.equal(
    balances.reduce((sum, { value }) => sum + Number(value), 0),
    0,
    "money was made or lost",
  );
}

/** Hosts share three permits, and each asks for several at once. */
async function semaphore(context: TestContext): Promise<void> {
  const holders = new Holders(3);
  await takeTurns(context, holders, async (q) => {
    const options = { ttlMs: TTL_MS, timeoutMs: pick(undefined, undefined, 300, 5000) };
    const use = () =>
      holders.hold(
        (work) => q.semaphore("pool", 3, work, options),
        () => {},
      );
    return (await Promise.all([use(), use(), use()])).includes(true);
  });
}

/** Hosts lead for a while and step down. `lead` must hide every outage, so any error fails the run. */
async function lead(context: TestContext): Promise<void> {
  const holders = new Holders();
  await takeTurns(context, holders, async (q) => {
    const term = async (leader: Lock): Promise<boolean> => {
      holders.begin(leader);
      await holders.work(leader, pick(20, 300, 1500, 4000));
      return leader.signal.aborted;
    };
    const wasDeposed = await q.lead("mailer", loudly(term), { ttlMs: TTL_MS });
    assert.ok(!wasDeposed, "lead returned the result of a leader that was deposed");
    return true;
  });
}

/**
 * Lets each host repeat a turn during the faults. Afterwards, every host must succeed once more, and no lock may stay
 * held.
 */
async function takeTurns(
  context: TestContext,
  holders: Holders,
  turn: (q: Quorate) => Promise<boolean>,
): Promise<void> {
  const phase = { isCalm: false, finished: 0 };
  void contenders(context, async () => {
    const q = connect(context);
    for (let isDone = false; !isDone;) {
      const { isCalm } = phase;
      isDone = (await turn(q)) && isCalm;
      if (!isDone) await idle(phase.isCalm ? 300 : 3500);
    }
    phase.finished++;
  });
  await endure(context);
  phase.isCalm = true;
  holders.isHurried = true;
  await eventually("every host has had its turn", () => phase.finished === 3);
  await allReleased(context);
}

/** Hosts share a scheduled job, and some leave the schedule and join it again. No period may run twice. */
async function every(context: TestContext): Promise<void> {
  const periodMs = 1000;
  const holders = new Holders();
  const dues: number[] = [];
  const job = async (run: Run): Promise<void> => {
    const { due, missed } = run;
    const last = dues.at(-1) ?? -Infinity;
    holders.begin(run);
    assert.ok(due > last, `the period ${due} ran after the period ${last}`);
    assert.ok(due % periodMs === 0 && due <= Date.now(), `${due} is not a period that has begun`);
    // A host can record a run and crash before it begins, so `missed` may be lower than the gap that we see.
    assert.ok(missed >= 0 && missed < (due - last) / periodMs, `${missed} periods were not missed`);
    dues.push(due);
    await holders.work(run, pick(5, 300, 1200, 4000));
  };
  const stop = new AbortController();
  const done = contenders(context, async () => {
    const q = connect(context);
    while (!stop.signal.aborted) {
      const signal = AbortSignal.any([stop.signal, AbortSignal.timeout(pick(1500, 9000))]);
      await q.every("cleanup", periodMs, loudly(job), { ttlMs: TTL_MS, signal });
    }
  });
  await endure(context);
  holders.isHurried = true;
  const before = dues.length;
  // A host whose clock was ahead may have claimed a period in the future. No other run may start before that one.
  const reader = context.cluster.connect();
  let claimedMs = 0;
  await eventually("the last run can be read", async () => {
    claimedMs = JSON.parse((await reader.get("__quorate/jobs/v1/runs/cleanup")) ?? '{"due":0}').due;
    return true;
  });
  await pause(Math.max(0, claimedMs - Date.now()));
  await eventually("the job runs again", () => dues.length > before);
  stop.abort();
  await done;
  await allReleased(context);
}

/** Hosts register one address after another. In the end, discovery must list exactly the addresses that are in use. */
async function register(context: TestContext): Promise<void> {
  /** The address that each host has registered and not ended. A restarted host removes its entry. */
  const current = new Map<string, string>();
  const lists = new Map<string, () => readonly string[]>();
  const phase = { isCalm: false, addresses: 0 };
  void context.hosts(3, async ({ name }) => {
    current.delete(name);
    lists.delete(name);
    const q = connect(context);
    const web = await persist(() => q.discover("web"));
    lists.set(name, () => web.addresses);
    for (;;) {
      const address = `${name}:${++phase.addresses}`;
      const registration = await persist(() => q.register("web", address, { ttlMs: TTL_MS }));
      current.set(name, address);
      await idle(4000);
      if (phase.isCalm) return;
      current.delete(name);
      await registration.close();
    }
  });
  const q = context.cluster.connect();
  // An operator deletes the registrations once, and the hosts have to restore them.
  void idle(4000).then(() => q.delete({ prefix: "web.instances/" }).catch(tolerate));
  await endure(context);
  phase.isCalm = true;
  await eventually("each address is registered once, and all hosts see that", async () => {
    const stored = (await q.list({ prefix: "web.instances/" })).map(({ value }) => value);
    const seen = [stored.toSorted(), ...Array.from(lists.values(), (list) => list())];
    const expected = [...current.values()].toSorted().join();
    return current.size === 3 && seen.every((addresses) => addresses.join() === expected);
  });
}

/**
 * Transactions count up two keys together, and keep a third key only while the count is odd. Hosts follow them with
 * live maps, which must show whole transactions in order, stand still once closed, and catch up after the faults.
 */
async function live(context: TestContext): Promise<void> {
  const maps = new Map<string, LiveMap>();
  const phase = { isCalm: false, acknowledged: 0 };
  void context.hosts(2, async ({ name }) => {
    maps.delete(name);
    const q = connect(context);
    for (;;) {
      let shown = phase.acknowledged;
      const check = (): void => {
        const count = Number(map.get("a") ?? 0);
        assert.ok(count >= shown, `a live map shows ${count} after ${shown} was known`);
        assert.deepEqual(new Map(map), stateAt(count), "a live map shows half of a transaction");
        shown = count;
      };
      const close = async (): Promise<void> => {
        const last = new Map(map);
        setTimeout(() => assert.deepEqual(new Map(map), last, "a closed live map has changed"), 3000);
        await map.close();
      };
      let onChange: () => unknown = check;
      const map: LiveMap = await persist(() => q.live("count/", () => void onChange()));
      check();
      maps.set(name, map);
      await idle(3000);
      if (phase.isCalm) return;
      // If the listener closes the map, further changes may have arrived already.
      onChange = close;
      await idle(2000);
      await close();
    }
  });
  const writer = context.host("writer", async () => {
    const q = connect(context);
    while (!phase.isCalm) {
      await idle(800);
      phase.acknowledged = (await countUp(q).catch(tolerate)) ?? phase.acknowledged;
    }
  });
  await endure(context);
  phase.isCalm = true;
  await writer.done;
  const q = context.cluster.connect();
  const last = await persist(() => countUp(q));
  await eventually("every live map has caught up", () => {
    return maps.size === 2 && [...maps.values()].every((map) => Number(map.get("a")) >= last);
  });
}

function countUp(q: Quorate): Promise<number> {
  return q.txn(async (tx) => {
    const count = Number((await tx.get("count/a")) ?? 0) + 1;
    tx.delete("count/odd");
    for (const [key, value] of stateAt(count)) tx.put(`count/${key}`, value);
    return count;
  });
}

function stateAt(count: number): Map<string, string> {
  const keys = count === 0 ? [] : count % 2 === 0 ? ["a", "b"] : ["a", "b", "odd"];
  return new Map(keys.map((key) => [key, String(count)]));
}

/** Repeats a call until it succeeds. */
async function persist<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    const result = await call().catch(tolerate);
    if (result !== undefined) return result;
    await idle(200);
  }
}

/** Tests of the locks' queues with many callers, and beside the application's data, for all backends. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import type { Lock, Locks, Transaction } from "../index.ts";
import { RecordingLogger } from "./logger.fixture.ts";
import type { Server, StartServer } from "./servers.fixture.ts";

const numbers = (length: number): readonly number[] => Array.from({ length }, (_, n) => n);

/** The test cases. They share one server, so each uses its own key and lock names. */
const CASES: Readonly<Record<string, (server: Server) => Promise<void>>> = {
  async "data under a lock's name is not taken for a contender, even if it has a lease"({ client }) {
    const q = client();
    await q.put("workers/last", "today");
    await (await q.lease()).put("workers/ada", "busy");
    const [status] = (await q.lead("workers", () => q.locks("workers"), { timeoutMs: 20_000 }))!;
    assert.deepEqual([status?.holders.length, status?.waiting], [1, 0]);
    const keys = await q.lock("workers", async () => (await q.list({ prefix: "workers" })).map(({ key }) => key));
    assert.deepEqual(keys, ["workers/ada", "workers/last"]);
  },

  async "several locks are taken in any order without a deadlock, and fence their writes together"({ client }) {
    const [q, other] = [client({ logger: new RecordingLogger() }), client()];
    const add = async ({ put }: Locks): Promise<number> => put("sum", String(Number((await q.get("sum")) ?? 0) + 1));
    await Promise.all(
      numbers(12).map((n) => (n % 2 ? q.lock(["ada", "bob"], add) : other.lock(["bob", "ada", "bob"], add))),
    );
    for (const broken of ["ada", "bob"]) {
      const work = async ({ tokens, signal, txn }: Locks): Promise<void> => {
        assert.equal(tokens.get(broken), (await q.locks(broken))[0]?.holders[0]?.token);
        await other.breakLock(broken);
        await assert.rejects(
          txn((tx) => tx.put("sum", "late")),
          { code: "lost", outcome: "never" },
        );
        assert.ok(signal.aborted);
      };
      await assert.rejects(q.lock(["ada", "bob"], work), { code: "lost", outcome: "unknown" });
    }
    assert.equal(await q.get("sum"), "12");
    await other.lock("bob", async () => {
      assert.deepEqual(await q.tryLock(["ada", "bob"], () => assert.fail()), { isAcquired: false });
      await assert.rejects(
        q.lock(["ada", "bob"], () => assert.fail(), { timeoutMs: 200 }),
        /bob/,
      );
      await until(async () => (await q.locks("ada")).length === 0);
    });
    await assert.rejects(
      q.lock([], () => {}),
      RangeError,
    );
  },

  async "a handle holds its lock until it is closed, and a loss is logged and reported"({ client }) {
    const logger = new RecordingLogger();
    const [q, other] = [client({ logger }), client()];
    const isFree = async (name: string): Promise<boolean> => (await other.tryLock(name, () => {})).isAcquired;
    {
      await using lock = await q.acquire("handle");
      await using locks = await q.acquire(["left", "right"]);
      await Promise.all([lock.put("by-one", "1"), locks.put("by-two", "1")]);
      assert.deepEqual(await Promise.all(["handle", "left", "right"].map(isFree)), [false, false, false]);
      await assert.rejects(other.acquire("handle", { signal: AbortSignal.timeout(50) }), { code: "cancelled" });
    }
    await until(async () => (await Promise.all(["handle", "left", "right"].map(isFree))).every(Boolean));
    assert.deepEqual(logger.lines, []);
    const lock = await q.acquire("handle");
    await Promise.all([once(lock.signal, "abort"), other.breakLock("handle")]);
    await assert.rejects(lock.close(), { code: "lost", outcome: "unknown" });
    assert.match(logger.lines.join("\n"), /^warn: the lock handle was lost while its work ran: .*$/);
  },

  async "one client's conflicting transactions take turns"({ client }) {
    const q = client();
    let runs = 0;
    const visit = () =>
      q.txn(async (tx) => (runs++, tx.put("visits", String(Number((await tx.get("visits")) ?? 0) + 1))), {
        timeoutMs: 60_000,
      });
    await Promise.all(numbers(60).map(visit));
    assert.equal(await q.get("visits"), "60");
    // Each runs once with all the others, and once in its turn. A turn that has ended by itself may cost a few more.
    assert.ok(runs < 3 * 60, `${runs} runs`);
  },

  async "a transaction has the same limits on every backend"({ client }) {
    const q = client();
    const fill =
      (reads: number, writes: number, value = "") =>
      async (tx: Transaction) => {
        await Promise.all(numbers(reads).map((n) => tx.get(`limit/${n}`)));
        for (const n of numbers(writes)) tx.put(`limit/${n}`, value);
      };
    await q.txn(fill(128, 128, "x".repeat(7790)));
    await q.txn(fill(200, 0));
    await q.lock("limit", (lock) => lock.txn(fill(127, 128)));
    for (const [call, message] of [
      [() => q.txn(fill(0, 129)), /129 written keys, and the limit is 128/],
      [() => q.txn(fill(129, 1)), /129 read keys, and/],
      [() => q.lock("limit", (lock) => lock.txn(fill(128, 1))), /129 read keys and locks/],
      [() => q.txn(fill(0, 2, "x".repeat(500_000))), /bytes, and the limit is 1000000/],
    ] as const) {
      await assert.rejects(call, { code: "refused", outcome: "never", message });
    }
  },

  async "a key that is written again no longer belongs to its lease"({ client }) {
    const q = client();
    const lease = await q.lease();
    for (const key of ["again/put", "again/txn", "again/leased"]) await lease.put(key, "leased");
    await q.put("again/put", "kept");
    await q.txn(async (tx) => tx.put("again/txn", `${await tx.get("again/txn")}, then kept`));
    await lease.close();
    await until(async () => (await q.get("again/leased")) === undefined);
    assert.deepEqual([await q.get("again/put"), await q.get("again/txn")], ["kept", "leased, then kept"]);
  },

  async "locks whose names begin alike are independent"({ client }) {
    const q = client();
    const tryAll = async ([name, ...rest]: readonly string[]): Promise<void> => {
      if (name !== undefined) assert.ok((await q.tryLock(name, () => tryAll(rest))).isAcquired, name);
    };
    await tryAll(["rooms/daily", "rooms", "rooms/", "rooms%2Fdaily", "rooms/daily/7", "/rooms", "rooms2"]);
  },

  async "any text is a lock's name"({ client }) {
    const q = client();
    for (const name of [".", "..", "any\n%41", "any/🔒"]) {
      assert.equal(await q.lock(name, async () => (await q.locks({ prefix: name.slice(0, 1) }))[0]?.name), name);
    }
  },

  async "the locks' keys cannot be written, and no deletion by prefix removes them"({ client }) {
    const q = client();
    await q.delete({ prefix: "" });
    await q.lock("kept", async (lock) => {
      await assert.rejects(q.put("__quorate/locks/v1/kept/a", ""), /reserved for locks/);
      await assert.rejects((await q.lease()).put("__quorate", ""), /reserved for locks/);
      for (const [prefix, deleted] of [
        ["", 4],
        ["_", 2],
        ["__quorate", 1],
        ["__quorate/locks/", 0],
      ] as const) {
        for (const key of ["A", "_a", "__quorate2", "kept/1"]) await q.put(key, "data");
        assert.equal(await lock.delete({ prefix }), deleted, prefix);
      }
      assert.equal((await q.locks("kept")).length, 1);
    });
  },

  async "a released lock leaves no key behind"({ client }) {
    const q = client();
    await Promise.all(numbers(20).map((n) => q.lock(`order-${n % 10}`, () => {}, { lockDelayMs: 1000 * (n % 2) })));
    assert.deepEqual(await q.list({ prefix: "__quorate/" }), []);
  },

  async "all permits of a semaphore are in use at once, and never more"({ client }) {
    const q = client();
    const ends: (() => void)[] = [];
    const tokens = new Set<number>();
    const work = ({ token }: Lock) => new Promise<void>((resolve) => (tokens.add(token), ends.push(resolve)));
    const calls = numbers(100).map(() => q.semaphore("pool", 50, work));
    await until(async () => ends.length === 50 && (await q.locks("pool"))[0]?.waiting === 50);
    assert.equal((await q.locks("pool"))[0]?.permits, 50);
    // The newest holder leaves first, so the first waiter cannot just watch the oldest one.
    for (let used = 50; used < 100; used++) {
      assert.equal(tokens.size, used);
      ends.pop()!();
      await until(() => tokens.size > used);
    }
    for (const end of ends) end();
    await Promise.all(calls);
  },

  async "a lock excludes a semaphore with its name, and the other way round"({ client }) {
    const [q, other] = [client(), client()];
    for (const shared of [false, true]) {
      const order: string[] = [];
      const waiting = (count: number) => until(async () => (await q.locks("both"))[0]?.waiting === count);
      const permit = async ({ put }: Lock): Promise<void> => {
        order.push("permit");
        await put("both", "written");
        await until("both permits are in use", () => order.length === 3);
        assert.equal((await q.tryLock("both", () => {}, { shared })).isAcquired, false);
      };
      const locked = async (): Promise<Promise<void>[]> => {
        const calls = [q, other].map((each) => each.semaphore("both", 5, permit));
        await waiting(2);
        order.push("lock");
        return calls;
      };
      await Promise.all(await q.lock("both", locked, { shared }));
      assert.deepEqual(order, ["lock", "permit", "permit"]);
    }
  },

  async "a tryLock that loses never joins the queue, so one of several always wins"({ client }) {
    const clients = [client(), client(), client()];
    for (let round = 0; round < 10; round++) {
      let lost = 0;
      const haveAllLost = (): boolean => lost >= 8;
      const work = async (): Promise<void> => {
        while (!haveAllLost()) assert.equal((await clients[0]!.locks("refresh"))[0]?.waiting, 0);
      };
      const attempt = async (n: number) => (await clients[n % 3]!.tryLock("refresh", work)).isAcquired || void lost++;
      assert.equal((await Promise.all(numbers(9).map(attempt))).filter(Boolean).length, 1);
    }
  },

  async "one client's calls get a lock in their order, whatever their options"({ client }) {
    const q = client();
    for (let round = 0; round < 10; round++) {
      const order: number[] = [];
      const options = (n: number) => (n === 4 ? { value: "other" } : n === 7 ? { ttlMs: 20_000, shared: true } : {});
      await Promise.all(numbers(12).map((n) => q.lock("account", () => order.push(n), options(n))));
      assert.deepEqual(order, numbers(12));
    }
  },

  async "a shared call does not overtake an exclusive one, and all readers begin when the writer ends"({ client }) {
    const [q, other] = [client(), client()];
    const order: string[] = [];
    const read = async (): Promise<void> => {
      order.push("reader");
      await until(() => order.length === 3);
    };
    const { calls } = await other.lock(
      "catalogue",
      async () => {
        const writer = q.lock("catalogue", () => order.push("writer"));
        const readers = numbers(2).map(() => q.lock("catalogue", read, { shared: true }));
        await until(async () => (await q.locks("catalogue"))[0]?.waiting === 3);
        assert.equal((await other.tryLock("catalogue", () => {}, { shared: true })).isAcquired, false);
        return { calls: [writer, ...readers] };
      },
      { shared: true },
    );
    await Promise.all(calls);
    assert.deepEqual(order, ["writer", "reader", "reader"]);
  },

  async "a waiter gets the permit of whichever holder leaves"({ client }) {
    const [q, other] = [client(), client()];
    const ends: (() => void)[] = [];
    const calls = numbers(3).map(() =>
      q.semaphore("any-permit", 3, () => new Promise<void>((resolve) => ends.push(resolve))),
    );
    await until(() => ends.length === 3);
    const waiter = other.semaphore("any-permit", 3, () => {}, { timeoutMs: 20_000 });
    await until(async () => (await other.locks("any-permit"))[0]?.waiting === 1);
    ends[1]!();
    await waiter;
    for (const end of ends) end();
    await Promise.all(calls);
  },

  async "the readers of all clients begin when the writer before them gives up"({ client }) {
    const [holder, q, other] = [client(), client(), client()];
    const stop = new AbortController();
    let readers = 0;
    const read = (): Promise<unknown> => (readers++, until("both readers hold the lock", () => readers === 2));
    const work = async (): Promise<void> => {
      const calls: Promise<unknown>[] = [];
      for (const join of [
        () => assert.rejects(q.lock("index", () => {}, { signal: stop.signal })),
        () => q.lock("index", read, { shared: true }),
        () => other.lock("index", read, { shared: true }),
      ]) {
        calls.push(join());
        await until(async () => (await holder.locks("index"))[0]?.waiting === calls.length);
      }
      stop.abort();
      await Promise.all(calls);
    };
    await holder.lock("index", work, { shared: true });
  },

  async "breaking one lock leaves the client's other locks and waiting calls alone"({ client }) {
    const [q, operator] = [client(), client()];
    for (const options of [{}, { lockDelayMs: 5000 }]) {
      const kept = async (lock: Lock): Promise<void> => {
        let next: Promise<string> | undefined;
        const broken = async ({ signal, put }: Lock): Promise<void> => {
          next = q.lock("broken", () => "next", options);
          await until(async () => (await q.locks("broken"))[0]?.waiting === 1);
          assert.equal(await operator.breakLock("broken"), 1);
          await assert.rejects(put("late", ""), { code: "lost" });
          assert.ok(signal.aborted);
        };
        await assert.rejects(q.lock("broken", broken, options), { code: "lost" });
        assert.equal(await next, "next");
        await lock.put("kept", "yes");
      };
      await q.lock("other", kept, options);
    }
    assert.equal(await operator.breakLock("broken"), 0);
  },

  async "a holder learns that its lock was broken, from its signal or at the latest from its call"({ client }) {
    const [q, operator] = [client(), client()];
    const lost = { code: "lost", outcome: "unknown" };
    await assert.rejects(
      q.lock("door", ({ signal }) => Promise.all([once(signal, "abort"), operator.breakLock("door")])),
      lost,
    );
    await assert.rejects(
      q.lock("door", () => operator.breakLock("door")),
      lost,
    );
  },
};

/** @param server - The server's name, used in the test titles. */
export function testQueues(server: string, start: StartServer): void {
  test(`${server}: queues`, async (t) => {
    const started = await start(t);
    for (const [title, run] of Object.entries(CASES)) await t.test(title, () => run(started));
  });
}

/** One test for each row of the table in docs/reference/postgres.md, on real servers. */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test, type TestContext } from "node:test";

import { serversAt } from "@quorate/postgres";
import { atEnd } from "@quorate/testkit/cleanup";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";

import { serverAt } from "../suites/servers.fixture.ts";
import { behindProxy, fence, hold, isFree, session, untilWaiting, withHost } from "./postgres.fixture.ts";
import { PostgresStore } from "./postgres.ts";
import { hexOf, type QueueRequest, textOfHex } from "./store.ts";
import { ALL_HOLDS, underLoad } from "./workload.fixture.ts";

/** A lease that outlasts every test. */
const LONG = { ttlMs: 3_600_000 };
const SHORT = { ttlMs: 3000 };
const WRITES_LOST = { ...ALL_HOLDS, areKeysLinearizable: false, areInvoicesUnique: false, watch: "compacted" };

async function start(t: TestContext, prepare: (server: PostgresServer) => void = () => {}) {
  const server = new PostgresServer();
  atEnd(t, () => server.remove());
  prepare(server);
  await server.start();
  const address = await server.addDatabase("app");
  const at = (...servers: readonly { url: string }[]) =>
    serverAt(t, withHost(address, ...servers.map(({ url }) => new URL(url).host)), async () => {});
  return { server, address, at };
}

async function startPair(t: TestContext) {
  const { server: primary, at } = await start(t);
  const standby = await primary.addStandby();
  atEnd(t, () => standby.remove());
  const disconnect = async (): Promise<void> => {
    await standby.configure("primary_conninfo", "");
    await until(async () => (await primary.sql("SELECT count(*) FROM pg_stat_replication")) === "0");
  };
  const lag = (): Promise<void> => primary.configure("synchronous_standby_names", "").then(disconnect);
  const promote = (): Promise<unknown> => standby.sql("SELECT pg_promote()");
  // The standby comes first, so each client has to find the primary.
  return { primary, standby, at, both: at(standby, primary), disconnect, lag, promote };
}

test("a crash of PostgreSQL loses no write, and holders keep their locks", async (t) => {
  const { server, at } = await start(t);
  const database = at(server);
  const leader = await hold(t, database.client(), "leader", LONG);
  const findings = await underLoad(database, async (progress) => {
    for (let crashes = 0; crashes < 3; crashes++) {
      await server.kill();
      await server.start();
      await progress();
    }
  });
  assert.deepEqual(findings, ALL_HOLDS);
  await leader.put("still", "leading");
  // After a failover, this would have to wait for an hour.
  await database.client().lock("new", () => {}, { ...LONG, timeoutMs: 20_000 });
});

test("a restart does not revive a lock that has expired, but keeps one that has not", async (t) => {
  const { server, address, at } = await start(t);
  const [q, dead] = [at(server).client(), at(server).client()];
  const lost = await hold(t, dead, "lost", SHORT);
  await dead.close({ timeoutMs: 0 });
  const db = await session(t, address);
  await until(() =>
    fence(db, lost).then(
      () => false,
      () => true,
    ),
  );
  const kept = await hold(t, q, "kept", LONG);
  await server.stop();
  await server.start();
  await q.get("adopted");
  await assert.rejects(fence(await session(t, address), lost), { code: "QR001" });
  await kept.put("still", "held");
});

test("leased keys outlast an outage that is longer than their TTL", async (t) => {
  const { server, at } = await start(t, (each) => each.shiftClock(0));
  await (await at(server).client().lease({ ttlMs: 200_000 })).put("instance", "alive");
  await server.stop();
  server.shiftClock(300);
  await server.start();
  assert.equal(await at(server).client().get("instance"), "alive");
});

test("the promotion of a synchronous standby loses no write, and holders keep their locks", async (t) => {
  const { primary, both, promote } = await startPair(t);
  const leader = await hold(t, both.client(), "leader", LONG);
  assert.deepEqual(await underLoad(both, () => primary.kill().then(promote)), ALL_HOLDS);
  await leader.put("still", "leading");
  assert.equal(await isFree(both.client(), "leader"), false);
});

for (const failure of ["a crash", "the promotion of a synchronous standby"]) {
  for (const [lastStep, survivors] of [
    ["nothing", "a long short"],
    ["a handover", "b c long"],
    ["a grant to a polling waiter", "b c long"],
    ["a renewal", "a b c long"],
    ["the release of a long lock", "a b c"],
  ]) {
    const result =
      lastStep === "nothing"
        ? "loses the last joins and releases"
        : `loses no join or release that ${lastStep} has followed`;
    test(`${failure} ${result}`, async (t) => {
      const { server: primary, at } = await start(t);
      const standby = failure === "a crash" ? undefined : await primary.addStandby();
      atEnd(t, () => standby?.remove());
      const store = new PostgresStore(serversAt(at(primary, standby ?? primary).address), 20_000, true);
      atEnd(t, () => store.close());
      const ids = { a: randomUUID(), b: randomUUID(), c: randomUUID(), long: randomUUID(), short: randomUUID() };
      const sync = (queues: readonly QueueRequest[], renew: readonly string[] = []) =>
        store.call("sync", { queues, renew, sweeps: false, isWatching: false }, {});
      const ask = async (name: string, request: Partial<QueueRequest>) =>
        (await sync([{ name, leave: [], cancel: [], join: [], waiter: undefined, ...request }])).queues[name]!;
      const mode = { permits: 1, isShared: false, ifFree: false, delayMs: 0 };
      const join = (name: string, who: keyof typeof ids) =>
        ask(name, {
          join: [{ ...mode, id: ids[who], value: hexOf(who), ttlMs: who === "long" ? LONG.ttlMs : 60_000 }],
        });
      await Promise.all([join("01", "a"), join("02", "long"), join("03", "short")]);
      // These processes would write the log by themselves after a moment.
      const writers =
        "SELECT array_agg(pid) FROM pg_stat_activity WHERE backend_type IN ('walwriter', 'background writer')";
      // The cast is safe, because `pg` reads an array of integers as numbers.
      for (const pid of (await primary.sql(writers)) as number[]) process.kill(pid, "SIGSTOP");
      const [waiter] = (await join("01", "b")).tokens;
      await join("01", "c");
      await ask("03", { leave: [ids.short] });
      if (lastStep === "a handover") await ask("01", { leave: [ids.a] });
      if (lastStep === "a grant to a polling waiter") {
        // The waiter's own request then changes nothing, as when somebody else has removed an expired holder.
        await primary.sql(
          `SET synchronous_commit = off; DELETE FROM quorate_client.leases WHERE id = '${ids.a}'`,
          "app",
        );
        assert.deepEqual((await ask("01", { waiter: waiter! })).holders, [ids.b]);
      }
      if (lastStep === "a renewal") await sync([], [ids.a]);
      if (lastStep === "the release of a long lock") await ask("02", { leave: [ids.long] });
      await primary.kill();
      await (standby?.sql("SELECT pg_promote()") ?? primary.start());
      const entries = await store.call("locks", { from: "01", to: "04" }, {});
      assert.equal(
        entries
          .map(({ value }) => textOfHex(value))
          .toSorted()
          .join(" "),
        survivors,
      );
    });
  }
}

test("a waiter whose place PostgreSQL has lost joins the end of the queue, even without a timeout", async (t) => {
  const { server, at } = await start(t);
  const q = at(server).client();
  const holder = await hold(t, q, "job", LONG);
  const order: string[] = [];
  const calls = ["first", "second"].map((value) => q.lock("job", () => order.push(value), { ...LONG, value }));
  await untilWaiting(q, "job", 2);
  // The tests above show that a crash can do this.
  await server.sql("DELETE FROM quorate_client.leases WHERE value = 'first'", "app");
  await Promise.race([untilWaiting(q, "job", 2), ...calls]);
  await Promise.all([holder.release(), ...calls]);
  assert.deepEqual(order, ["second", "first"]);
});

test("the promotion of a lagging standby loses writes, but locks stay exclusive and tokens rise", async (t) => {
  const { primary, both, lag, promote } = await startPair(t);
  const flags = await both.client().live("flags/");
  const findings = await underLoad(both, async (progress) => {
    await lag();
    await both.client().put("flags/lost", "on");
    await Promise.all([progress(), until(() => flags.has("lost"))]);
    await primary.kill();
    await promote();
  });
  assert.deepEqual(findings, WRITES_LOST);
  await until(() => !flags.has("lost"));
});

for (const useTimeline of [true, false]) {
  test(`a holder of which the standby has never heard stops before the next one begins (useTimeline: ${useTimeline})`, async (t) => {
    const { primary, standby, at, lag, promote } = await startPair(t);
    const q = at(primary).client({ useTimeline });
    await q.put("tables", "exist");
    await lag();
    // A promoted standby skips up to 32 numbers of a sequence by itself.
    for (let n = 0; n < 70; n++) await q.lock("job", () => {});
    const first = await hold(t, q, "job", { ttlMs: 5000 });
    await promote();
    await primary.kill();
    const next = at(standby).client({ useTimeline });
    const tried = await next.tryLock("job", ({ token }) => [first.signal.aborted, token > first.token], {
      ttlMs: 5000,
    });
    assert.deepEqual(tried, { isAcquired: true, value: [true, true] });
  });
}

test("after a failover, a new lock waits for its lockDelayMs too", async (t) => {
  const { primary, standby, at, promote } = await startPair(t);
  await at(primary).client().put("tables", "exist");
  await primary.kill().then(promote);
  const before = performance.now();
  const grantedAt = await at(standby)
    .client()
    .lock("job", () => performance.now(), { ...SHORT, lockDelayMs: 4000 });
  assert.ok(grantedAt - before >= SHORT.ttlMs + 4000);
});

test("while the synchronous standby is down, retried registrations leave only one session waiting for it", async (t) => {
  const { server, at } = await start(t);
  const q = at(server).client({ timeoutMs: 3000 });
  await q.put("tables", "exist", { timeoutMs: 20_000 });
  await server.configure("synchronous_standby_names", "absent");
  await Promise.all(["a", "b", "c"].map((name) => assert.rejects(q.register("web", name), { code: "unavailable" })));
  assert.equal(
    await server.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND usename = 'app'"),
    "1",
  );
});

test("two primaries give a lock two holders, and the promoted one issues the higher token", async (t) => {
  const { primary, standby, at, lag, promote } = await startPair(t);
  const q = at(primary).client();
  await q.put("tables", "exist");
  await lag();
  const first = await hold(t, q, "job");
  await promote();
  const second = await hold(t, at(standby).client(), "job");
  await Promise.all([first.put("owner", "first"), second.put("owner", "second")]);
  assert.ok(second.token > first.token);
});

test("a write whose wait for the synchronous standby is cancelled has an unknown outcome", async (t) => {
  const { primary, at, disconnect } = await startPair(t);
  await primary.sql("ALTER ROLE app SET client_min_messages = error; ALTER ROLE app SET synchronous_commit = local");
  const q = at(primary).client({ timeoutMs: 60_000 });
  await q.put("a", "1");
  await disconnect();
  await Promise.all([
    assert.rejects(q.put("a", "2"), { code: "unavailable", outcome: "unknown", message: /synchronous replication/ }),
    until(() =>
      primary.sql(
        "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND usename = 'app'",
      ),
    ),
  ]);
});

test("a restored dump loses the later writes, but locks stay exclusive and tokens rise", async (t) => {
  const { server, address } = await start(t);
  const database = await behindProxy(t, address);
  const findings = await underLoad(database, async (progress) => {
    server.run("pg_dump", "--format=custom", "--file=dump", "app");
    await progress();
    await server.addDatabase("restored");
    server.run("pg_restore", "--dbname=restored", "dump");
    await progress();
    const forgotten = await hold(t, database.client(), "job", { ttlMs: 5000 });
    database.proxy.cut();
    await server.sql("DROP DATABASE app WITH (FORCE)");
    await server.sql("ALTER DATABASE restored RENAME TO app");
    const direct = serverAt(t, address, async () => {}).client();
    assert.ok(await direct.lock("job", () => forgotten.signal.aborted, { ttlMs: 5000 }));
    database.proxy.repair("lost");
  });
  assert.deepEqual(findings, WRITES_LOST);
});

test("a full pooler is an outage, which costs holders their locks but loses nothing", async (t) => {
  const { server, at } = await start(t);
  const pooler = new PgBouncer(server);
  atEnd(t, () => pooler.remove());
  await pooler.start(1);
  const database = at(pooler);
  const findings = await underLoad(database, async () => {
    const leader = await hold(t, database.client(), "leader", SHORT);
    const slow = await session(t, database.address);
    await slow.query("BEGIN");
    await assert.rejects(database.client().get("a", { timeoutMs: 500 }), { code: "unavailable", outcome: "never" });
    assert.ok(
      await at(server)
        .client()
        .lock("leader", () => leader.signal.aborted),
    );
    await slow.query("COMMIT");
  });
  assert.deepEqual(findings, ALL_HOLDS);
});

test("when the database's clock jumps forward, a lock passes on before its holder knows, but fencing holds", async (t) => {
  const { server, address, at } = await start(t, (each) => each.shiftClock(0));
  const [database, remote] = [at(server), await behindProxy(t, address)];
  const findings = await underLoad(database, async () => {
    const first = await hold(t, remote.client(), "job", { ttlMs: 200_000 });
    remote.proxy.cut();
    server.shiftClock(300);
    assert.deepEqual([await isFree(database.client(), "job"), first.signal.aborted], [true, false]);
    await assert.rejects(fence(await session(t, address), first), { code: "QR001" });
    remote.proxy.repair("late");
    await assert.rejects(first.put("late", ""), { code: "lost" });
  });
  assert.deepEqual({ ...findings, isLockExclusive: true }, ALL_HOLDS);
});

test("when the database's clock jumps back, nothing is lost, but a dead holder's lock lasts longer", async (t) => {
  const { server, at } = await start(t, (each) => each.shiftClock(0));
  const database = at(server);
  const findings = await underLoad(database, async () => {
    const [dead, q] = [database.client(), database.client()];
    await hold(t, dead, "job", SHORT);
    await dead.close({ timeoutMs: 0 });
    server.shiftClock(-300);
    await assert.rejects(
      q.lock("job", () => {}, { timeoutMs: 2 * SHORT.ttlMs }),
      { code: "busy" },
    );
    await q.breakLock("job");
    assert.ok(await isFree(q, "job"));
    // A restart makes tokens jump to the clock, but never back to it.
    await server.stop();
    await server.start();
  });
  assert.deepEqual(findings, ALL_HOLDS);
});

test("when the clock jumps back to before a failover, new locks wait only for their TTL", async (t) => {
  const { server, at } = await start(t, (each) => each.shiftClock(0));
  const q = at(server).client({ useTimeline: false });
  await q.get("created");
  await server.stop();
  await server.start();
  await q.get("adopted");
  const before = performance.now();
  server.shiftClock(-300);
  const grantedAt = await q.lock("job", () => performance.now(), { ...SHORT, timeoutMs: 30_000 });
  assert.ok(grantedAt - before >= SHORT.ttlMs);
});

for (const isolation of ["repeatable read", "serializable"]) {
  test(`unusual defaults change nothing: ${isolation}, and a crash with synchronous_commit off`, async (t) => {
    const { server, at } = await start(t);
    await server.configure("default_transaction_isolation", isolation);
    await server.configure("synchronous_commit", "off");
    await server.configure("wal_writer_delay", "10s");
    assert.deepEqual(await underLoad(at(server), () => server.kill().then(() => server.start())), ALL_HOLDS);
    assert.doesNotMatch(server.log, /could not serialize|deadlock/);
  });
}

/** `quorate_client.fence`, with which a lock protects the application's own transaction. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "@quorate/testkit/wait";

import { fence, hold, isFree, session, sharedPostgres, untilWaiting } from "./postgres.fixture.ts";
import { BROKEN_HINT } from "./store.ts";

const LOST = { code: "QR001", message: "the lock jöb is lost" };
const SHORT = { ttlMs: 3000 };
const direct = sharedPostgres();

for (const [way, start] of [
  ["directly", direct],
  ["through PgBouncer", sharedPostgres(true)],
] as const) {
  test(`${way}: fence fails for a lock that was released or broken, and for a caller that only waits`, async (t) => {
    const { address, client } = await start(t);
    const [q, db] = [client(), await session(t, address)];
    await assert.rejects(fence(db, await q.lock("jöb", (lock) => lock)), LOST);
    const lock = await hold(t, q, "jöb", { lockDelayMs: 60_000 });
    const next = q.lock("jöb", ({ token }) => token);
    await untilWaiting(q, "jöb", 1);
    await fence(db, lock);
    await assert.rejects(fence(db, { name: "jöb", token: lock.token + 1 }), LOST);
    await q.breakLock("jöb");
    await assert.rejects(fence(db, lock), LOST);
    await assert.rejects(lock.release(), { code: "lost" });
    assert.equal(await next, lock.token + 1);
  });

  for (const end of ["released", "broken", "expired"]) {
    test(`${way}: a fenced transaction keeps the next holder out, even if its lock is ${end}`, async (t) => {
      const { address, client, sql } = await start(t);
      const [q, other, db] = [client(), client(), await session(t, address)];
      const lock = await hold(t, q, "jöb", SHORT);
      await db.query("BEGIN; CREATE TABLE written AS SELECT 'yes'");
      await fence(db, lock);
      const next = other.lock("jöb", () => sql("TABLE written"));
      await untilWaiting(other, "jöb", 1);
      await (end === "released"
        ? lock.release()
        : end === "broken"
          ? other.breakLock("jöb")
          : q.close({ timeoutMs: 0 }));
      await until(async () => (await other.locks("jöb"))[0]?.holders.length === 0);
      await assert.rejects(fence(await session(t, address), lock), LOST);
      assert.equal(await isFree(other, "jöb"), false);
      await db.query("COMMIT");
      assert.equal(await next, "yes");
    });
  }

  test(`${way}: a long fenced transaction holds up no renewal, write, expiry, grant or cancellation`, async (t) => {
    const { address, client } = await start(t);
    const [q, other, dead, db] = [client(), client(), client(), await session(t, address)];
    const lock = await hold(t, q, "jöb", SHORT);
    await db.query("BEGIN ISOLATION LEVEL REPEATABLE READ");
    await fence(db, lock);
    await hold(t, dead, "other", SHORT);
    await dead.close({ timeoutMs: 0 });
    await q.lock("other", () => pause(500));
    await assert.rejects(
      other.lock("jöb", () => {}, { timeoutMs: 1000 }),
      { code: "busy" },
    );
    await untilWaiting(other, "jöb", 0);
    await lock.put("still", "held");
    await db.query("COMMIT");
    await lock.release();
  });

  test(`${way}: a timeout in the transaction bounds what a frozen holder costs`, async (t) => {
    const { address, client } = await start(t);
    const [frozen, db] = [client(), await session(t, address)];
    const lock = await hold(t, frozen, "jöb", SHORT);
    await db.query("BEGIN; SET LOCAL idle_in_transaction_session_timeout = '4s'");
    await fence(db, lock);
    await frozen.close({ timeoutMs: 0 });
    await client().lock("jöb", () => assert.rejects(db.query("COMMIT")));
  });
}

test("no notification grants a lock while the former holder's fenced transaction is open", async (t) => {
  const { address, client, sql } = await direct(t);
  const [q, other, db, listener] = [client(), client(), await session(t, address), await session(t, address)];
  const lock = await hold(t, q, "jöb");
  await db.query("BEGIN");
  await fence(db, lock);
  let hasBegun = false;
  const next = other.lock("jöb", () => (hasBegun = true));
  await untilWaiting(other, "jöb", 1);
  const hints: unknown[] = [];
  await listener.on("notification", ({ payload }) => hints.push(payload)).query("LISTEN quorate_client");
  await lock.release();
  // Notifications arrive in the order of their commits, so this one comes after those of the release.
  await sql("NOTIFY quorate_client, 'last'");
  await until(() => hints.includes("last"));
  await other.locks("jöb");
  assert.deepEqual([new Set(hints), hasBegun], [new Set([BROKEN_HINT, "last"]), false]);
  await db.query("COMMIT");
  await next;
});

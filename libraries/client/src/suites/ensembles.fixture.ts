/** Tests of behaviour that is specific to ZooKeeper: chroots, and sessions shared by locks and leases. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { connect } from "../index.ts";
import { type StartServer, startProxy } from "./servers.fixture.ts";

/** @param server - The server's name, used in the test titles. */
export function testEnsemble(server: string, start: StartServer): void {
  test(`${server}: chroots and shared sessions`, async (t) => {
    const { address, client } = await start(t);
    const other = client();

    await t.test("keys, live maps and locks are below the chroot", async () => {
      await other.put("application", "outside");
      await using q = connect(`${address}/app/eu`);
      const live = await q.live("");
      await q.txn(async (tx) => tx.put("zookeeper/a", (await tx.get("b")) ?? "1"));
      await until(() => live.get("zookeeper/a") === "1");
      await q.lock("job", async (lock) => {
        await lock.put("b", "2");
        assert.equal((await other.list({ prefix: "app/eu/__quorate/locks/v1/job/" })).length, 1);
        assert.equal((await q.locks({ prefix: "" }))[0]?.name, "job");
      });
      const keys = (await other.list({ prefix: "app" })).map(({ key }) => key);
      assert.deepEqual(keys, ["app/eu/b", "app/eu/zookeeper/a", "application"]);
      assert.equal(await q.delete({ prefix: "" }), 2);
      assert.equal(await other.get("application"), "outside");
    });

    await t.test("100 locks and 100 leases of a client need three connections", async (t) => {
      const proxy = await startProxy(t, address);
      const numbers = Array.from({ length: 100 }, (_, n) => n);
      const leases = await Promise.all(numbers.map(() => proxy.client.lease({ ttlMs: 30_000 })));
      await Promise.all(leases.map((lease, n) => lease.put(`leased/${n}`, "")));
      let held = 0;
      const work = async (): Promise<void> => {
        held++;
        await until(() => held === 100);
      };
      await Promise.all(numbers.map((n) => proxy.client.lock(`many/${n}`, work, { ttlMs: 15_000 })));
      assert.ok(proxy.accepted <= 3, `${proxy.accepted} connections`);
      await Promise.all(leases.slice(1).map((lease) => lease.close()));
      await until(async () => (await other.list({ prefix: "leased/" })).length === 1);
      await until(async () => (await other.locks({ prefix: "many/" })).length === 0);
    });

    await t.test("the end of a lease spares keys that other leases or plain writes have taken over", async () => {
      const q = client();
      const [first, same, foreign] = [
        await q.lease({ ttlMs: 10_000 }),
        await q.lease({ ttlMs: 10_000 }),
        await other.lease({ ttlMs: 10_000 }),
      ];
      for (const key of ["a", "ab", "b"]) await first.put(`taken/${key}`, "first");
      await same.put("taken/ab", "same");
      await foreign.put("taken/b", "foreign");
      await other.put("taken/a", "changed");
      await first.put("taken/c", "first");
      await first.close();
      await until(async () => (await other.get("taken/c")) === undefined);
      const values = (await other.list({ prefix: "taken/" })).map(({ value }) => value);
      assert.deepEqual(values, ["changed", "same", "foreign"]);
    });

    await t.test("a cancelled lock request leaves no znode behind in a session that stays open", async (t) => {
      const proxy = await startProxy(t, address);
      const options = { ttlMs: 20_000 };
      await other.lock("abandoned", () => {});
      const work = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
        const stop = new AbortController();
        proxy.loseReplies("abandoned/lock-");
        const call = proxy.client.lock("abandoned", () => {}, { ...options, signal: stop.signal });
        await until(async () => (await other.locks("abandoned")).length === 1);
        stop.abort();
        // The call stops waiting for the release, which continues in the background once the connection is back.
        await assert.rejects(call, { code: "cancelled" });
        proxy.disconnect();
        await until(async () => (await other.locks("abandoned")).length === 0);
        assert.ok(!signal.aborted);
      };
      await proxy.client.lock("kept", work, options);
    });
  });
}

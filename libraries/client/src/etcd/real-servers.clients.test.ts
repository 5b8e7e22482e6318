/** Tests the client where etcd is less kind than our own server: at its quota, as a learner, and behind its proxy. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { until } from "@quorate/testkit/wait";

import { type Server, serverAt } from "../suites/servers.fixture.ts";

async function startWithProxy(t: TestContext): Promise<{ etcd: EtcdCluster; proxy: Server }> {
  const etcd = await EtcdCluster.start();
  return { etcd, proxy: serverAt(t, await etcd.startProxy(), () => etcd.stop()) };
}

async function post(etcd: EtcdCluster, path: string, body: object): Promise<unknown> {
  const response = await fetch(`http://${etcd.endpoint()}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  assert.ok(response.ok);
  return response.json();
}

/** Revokes the only lease, without its client's knowledge. */
async function revokeLease(etcd: EtcdCluster): Promise<void> {
  const { leases } = (await post(etcd, "lease/leases", {})) as { leases: readonly object[] };
  await post(etcd, "lease/revoke", leases[0]!);
}

for (const isProxied of [false, true]) {
  test(`no write that crosses etcd's quota has the outcome never${isProxied ? ", behind the proxy" : ""}`, async (t) => {
    const etcd = await EtcdCluster.start({ flags: ["--quota-backend-bytes", String(2 ** 21)] });
    const q = serverAt(t, isProxied ? await etcd.startProxy() : etcd.endpoint(), () => etcd.stop()).client();
    const value = "x".repeat(20_000);
    const fill = async (caller: number): Promise<void> => {
      for (let index = 0; ; index++) await q.put(`${caller}/${index}`, value);
    };
    const full = { code: "refused", outcome: "unknown", message: /database space exceeded/ };
    await Promise.all(Array.from({ length: 16 }, (_, caller) => assert.rejects(fill(caller), full)));
    // A call for a lock withdraws its entry, so it has certainly changed nothing.
    await assert.rejects(
      q.lock("a", () => {}),
      { ...full, outcome: "never" },
    );
    assert.ok((await q.delete({ prefix: "" })) > 0);
  });
}

test("a client that has picked a learner moves on to a voter", async (t) => {
  const etcd = await EtcdCluster.start();
  const learner = await etcd.addLearner();
  const server = serverAt(t, `${learner},${etcd.endpoint()}`, () => etcd.stop());
  t.mock.method(Math, "random", () => 0);
  await server.client().put("a", "1");
  assert.equal(await server.client().get("a"), "1");
  assert.equal(await server.client().lock("a", () => "held"), "held");
  await using watch = await server.client().watch("a");
  await server.client().put("a", "2");
  assert.equal((await watch.next()).value.value, "2");
  const onlyLearner = serverAt(t, learner, async () => {}).client({ timeoutMs: 1000 });
  await assert.rejects(onlyLearner.put("a", "3"), { code: "unavailable", outcome: "never", message: /learner/ });
});

test("a lock outlasts its TTL behind etcd's proxy", async (t) => {
  const { proxy } = await startWithProxy(t);
  await proxy.client().lock("a", (lock) => pause(7000).then(() => lock.put("a", "1")), { ttlMs: 6000 });
});

test("behind etcd's proxy, a lease ends when a renewal finds it revoked", async (t) => {
  const { etcd, proxy } = await startWithProxy(t);
  const lease = await proxy.client().lease({ ttlMs: 3000 });
  await revokeLease(etcd);
  await until("the lease has ended", () => lease.signal.aborted);
});

test("a refusal stays one behind etcd's proxy, which hides its gRPC status", async (t) => {
  const { etcd, proxy } = await startWithProxy(t);
  const q = proxy.client();
  const after = await q.put("a", "1");
  await q.put("a", "2");
  const revision = await q.put("a", "3");
  await post(etcd, "kv/compaction", { revision });
  await assert.rejects(async () => (await q.watch("a", { after })).next(), { code: "compacted" });
  const lease = await q.lease({ ttlMs: 600_000 });
  await revokeLease(etcd);
  await assert.rejects(lease.put("b", "1"), { code: "lost", outcome: "never" });
});

test("two watches that etcd's proxy has merged do not take its answer for another cluster's", async (t) => {
  const q = (await startWithProxy(t)).proxy.client();
  await using first = await q.watch("a");
  await q.put("b", "1");
  await using second = await q.watch("a", { after: await q.put("b", "2") });
  await q.put("a", "1");
  for (const watch of [first, second]) assert.equal((await watch.next()).value.value, "1");
});

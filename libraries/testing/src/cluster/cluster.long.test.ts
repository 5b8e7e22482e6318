import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { connect, type Lock, type Quorate } from "@quorate/package/index";
import { Cluster, type ClusterOptions } from "@quorate/package/testing";

async function start(
  t: TestContext,
  options?: ClusterOptions,
): Promise<{ readonly cluster: Cluster; readonly q: Quorate }> {
  const cluster = await Cluster.start(options);
  t.after(() => cluster.close());
  return { cluster, q: cluster.connect() };
}

test("a cluster serves, and leaves nothing behind", async (t) => {
  // Use a private temporary directory, because other tests are using the default one at the same time.
  const { TMPDIR: usual } = process.env;
  const own = mkdtempSync(path.join(os.tmpdir(), "quorate-empty-"));
  process.env["TMPDIR"] = own;
  t.after(() => {
    if (usual === undefined) delete process.env["TMPDIR"];
    else process.env["TMPDIR"] = usual;
    rmSync(own, { recursive: true });
  });
  const began = performance.now();
  const cluster = await Cluster.start();
  console.log(`# served after ${Math.round(performance.now() - began)} ms`);
  assert.deepEqual(cluster.nodes, ["n1", "n2", "n3"]);
  const q = connect(cluster.endpoints);
  await q.put("a", "1");
  assert.equal((await q.members()).length, 3);
  await q.close();
  await cluster.close();
  assert.deepEqual(readdirSync(own), []);
});

test("an isolated client loses its lock to another, and works again after the network has healed", async (t) => {
  const { cluster, q } = await start(t, { nodes: 1 });
  const rival = cluster.connect();
  const work = async ({ signal }: Lock): Promise<void> => {
    await cluster.isolate(q);
    await assert.rejects(q.put("a", "1", { timeoutMs: 100 }), { code: "unavailable" });
    assert.equal(await rival.lock("l", () => signal.aborted), true);
  };
  await assert.rejects(q.lock("l", work, { ttlMs: 2000 }), { code: "lost" });
  await cluster.heal();
  assert.equal(await q.get("a"), undefined);

  await using foreign = connect(cluster.endpoints);
  await assert.rejects(cluster.isolate(foreign), { name: "TypeError", message: /this cluster's connect/ });
});

test("isolate also breaks a connection that is older than the last heal", async (t) => {
  const { cluster, q } = await start(t, { nodes: 1 });
  await q.put("a", "1");
  await cluster.heal();
  await cluster.isolate(q);
  await assert.rejects(q.get("a", { timeoutMs: 500 }), { code: "unavailable" });
});

test("a crashed leader is replaced, and comes back with its data and its addresses", async (t) => {
  const { cluster, q } = await start(t);
  await q.put("a", "1");
  const first = await cluster.leader();
  const { endpoints } = cluster;
  await cluster.crash(first);
  const second = await cluster.leader();
  assert.notEqual(second, first);
  assert.equal(await q.get("a"), "1");
  await cluster.restart(first);
  assert.deepEqual(cluster.endpoints, endpoints);
  await cluster.crash(second);
  assert.equal(await q.get("a"), "1");
});

test("a paused, a separated and a stalled leader are replaced, and continue after it", async (t) => {
  const { cluster } = await start(t);
  for (const fault of ["pause", "cut", "stallDisk"] as const) {
    const leader = await cluster.leader();
    const others = connect(cluster.endpoints.filter((each) => each !== cluster.address(leader)));
    await cluster[fault](leader);
    await others.put(fault, leader);
    await others.close();
    if (fault !== "stallDisk") assert.notEqual(await cluster.leader(), leader);
    await cluster.heal();
    const own = connect(cluster.address(leader));
    assert.equal(await own.get(fault), leader);
    await own.close();
  }
});

test("nodes that are cut off together reach each other", async (t) => {
  const { cluster } = await start(t);
  const first = await cluster.leader();
  const others = cluster.nodes.filter((name) => name !== first);
  await cluster.cut(...others);
  const leader = await cluster.leader();
  assert.ok(others.includes(leader));
  const q = connect(cluster.address(leader));
  t.after(() => q.close());
  await q.put("a", "1");
});

test("a node stops when its disk is full, and starts again when there is space", async (t) => {
  const { cluster, q } = await start(t);
  const leader = await cluster.leader();
  await cluster.fillDisk(leader);
  await q.put("a", "1").catch(() => q.put("a", "1"));
  await cluster.restart(leader);
  const own = connect(cluster.address(leader));
  assert.equal(await own.get("a"), "1");
  await own.close();
});

test("a cluster without a majority refuses calls with the reason, and serves again after it has one", async () => {
  await using cluster = await Cluster.start();
  const q = cluster.connect();
  await q.put("a", "1");
  const live = await q.live("a");
  const crashed = cluster.nodes.slice(1);
  await Promise.all(crashed.map((name) => cluster.crash(name)));
  const impatient = connect(cluster.endpoints, { timeoutMs: 3000 });
  const reason = /no leader|no answer in time/;
  await assert.rejects(impatient.get("a"), { code: "unavailable", message: reason });
  await impatient.close();
  await Promise.all(crashed.map((name) => cluster.restart(name)));
  assert.equal(await q.get("a"), "1");
  await q.put("a", "2");
  while (live.get("") !== "2") await new Promise((resolve) => setTimeout(resolve, 5));
});

test("a cluster that cannot start says why", async () => {
  await assert.rejects(Cluster.start({ services: ["etc"] }), /n\d: .*etcd/);
  await assert.rejects(Cluster.start({ nodes: 0 }), RangeError);
  const misplaced = { nodes: 1, quotaBytes: 1000 };
  await assert.rejects(Cluster.start(misplaced), /quotaBytes is not an option/);
});

test("a cluster starts if its first service has no leader", { timeout: 20_000 }, async (t) => {
  const { cluster } = await start(t, { nodes: 1, services: ["ethereum", "etcd"] });
  assert.equal(await cluster.leader(), "n1");
});

test("the wait for a leader ends at its timeout or signal, and a closed cluster refuses calls", async (t) => {
  const { cluster } = await start(t, { nodes: 1 });
  await cluster.crash("n1", { timeoutMs: Infinity });
  await assert.rejects(cluster.leader({ timeoutMs: 10 }), { code: "unavailable" });
  await assert.rejects(cluster.leader("etcd", { signal: AbortSignal.timeout(10) }), { code: "cancelled" });
  await assert.rejects(cluster.cut("n1", { signal: AbortSignal.abort() }), { code: "cancelled", outcome: "never" });
  const restarting = assert.rejects(cluster.restart("n1"), { code: "closed" });
  await cluster.close();
  await restarting;
  await assert.rejects(cluster.heal(), { code: "closed" });
  await assert.rejects(Cluster.start({ nodes: 1, timeoutMs: 1 }), { code: "unavailable" });
});

const ON_LINUX = { skip: process.platform !== "linux" && "only Linux reserves the ports" };

test("a crashed node's ports are not given to other servers", ON_LINUX, async (t) => {
  const { cluster } = await start(t, { nodes: 1 });
  const own = new Set(["etcd", "http"].map((port) => cluster.address("n1", port)));
  await cluster.crash("n1");
  // Linux chooses among about 7,000 ports, so this many tries would almost certainly get one of the two.
  for (let i = 0; i < 20_000; i++) {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    server.close();
    assert.ok(!own.has(`127.0.0.1:${port}`));
  }
  await cluster.restart("n1");
});

/** A member never shows an older state than it has shown before, not even after a restart without a majority. */

import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import fs from "node:fs";
import http2 from "node:http2";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { type Cluster, type NodeName, testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

import { create, read } from "../../../services/zookeeper/dist/client/requests.js";
import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { fill } from "../etcd/checks.ts";
import { post, zookeeperAt } from "./requests.ts";

const KEYS = 100;
const RANGE = { key: btoa("fill/"), range_end: btoa("fill0") };
const COUNT = { ...RANGE, serializable: true, count_only: true };
const NOT_CAUGHT_UP = /has not caught up with a majority since its start/;
const EXISTS = 3;

async function get(target: string): Promise<string> {
  const response = await fetch(`http://${target}`);
  return `${response.status} ${await response.text()}`;
}

/** Posts a request, and returns the response's status and body even if it is an error or a stream. */
async function tryPost(target: string, request: object): Promise<string> {
  const headers = { "Content-Type": "application/json" };
  const body = JSON.stringify(request);
  const response = await fetch(`http://${target}`, { method: "POST", headers, body });
  return `${response.status} ${await response.text()}`;
}

/**
 * Calls gRPC's health check with an empty request. The last byte of the response is the status, and 1 means SERVING.
 */
async function isServingGrpc(address: string): Promise<boolean> {
  const session = http2.connect(`http://${address}`);
  try {
    const headers = { ":method": "POST", ":path": "/grpc.health.v1.Health/Check", "content-type": "application/grpc" };
    const response = await buffer(session.request(headers).end(Buffer.alloc(5)));
    assert.equal(response.length, 7);
    return response.at(-1) === 1;
  } finally {
    session.close();
  }
}

async function countAt(cluster: Cluster, name: NodeName): Promise<number> {
  return Number((await post(`${cluster.etcd(name)}/v3/kv/range`, COUNT))["count"] ?? 0);
}

/** Kills all members, as a power cut does, and starts only `n1` again. */
async function restartAlone(cluster: Cluster): Promise<void> {
  await Promise.all(cluster.names.map((name) => cluster.process(name).killed()));
  await cluster.launch("n1").until("n1 listens", async () => {
    const { reason } = JSON.parse((await get(`${cluster.http("n1")}/health`)).slice(4)) as { readonly reason: string };
    return reason.includes("has no leader");
  });
}

testOnEngines("a member that restarts alone shows etcd's clients nothing, but can be backed up", (engine) =>
  withCluster({ engine, services: "etcd" }, async (cluster) => {
    const [etcd, http] = [cluster.etcd("n1"), cluster.http("n1")];
    await fill(cluster, "n1", KEYS);
    const { appliedIndex } = (await cluster.status("n1")).group;
    // Write a few more entries, because a member only persists its commit index together with the next entry.
    await fill(cluster, "n1", 20, 10, "later/");
    await restartAlone(cluster);

    const view = tryPost(`${http}/views/etcd/list`, { path: "" });
    const refusals = await Promise.all([
      tryPost(`${etcd}/v3/kv/range`, COUNT),
      tryPost(`${etcd}/v3/watch`, { create_request: RANGE }),
      tryPost(`${etcd}/v3/auth/status`, {}),
      ...["snapshot", "status", "hash"].map((call) => tryPost(`${etcd}/v3/maintenance/${call}`, {})),
      get(`${etcd}/readyz`),
    ]);
    for (const answer of refusals) assert.match(answer, NOT_CAUGHT_UP);
    assert.match(await view, /^503/);
    assert.match(await get(`${etcd}/livez`), /^200/);
    assert.deepEqual((await cluster.status("n1")).group.stats, {});

    const file = path.join(cluster.directory, "backup");
    const saved = await quorate("backup", file, "--serializable", "--json", "--endpoints", http);
    const { groups } = JSON.parse(saved.stdout) as { groups: readonly { index: number }[] };
    assert.ok(groups[0]!.index >= appliedIndex, saved.stdout);

    // A watch without a start revision begins only once the member has caught up, so it cannot report an old event as
    // new.
    const body = JSON.stringify({ create_request: RANGE });
    const watching = until("a watch begins", async () => {
      const response = await fetch(`http://${etcd}/v3/watch`, { method: "POST", body });
      const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
      return (await reader.read()).value?.includes('"created":true') === true && reader;
    });
    await cluster.start("n2", "n3");
    const watch = await watching;
    assert.equal(await countAt(cluster, "n1"), KEYS);
    await post(`${etcd}/v3/kv/put`, { key: btoa("fill/new") });
    assert.deepEqual((await watch.read()).value?.match(/"key":"[^"]*"/g), [`"key":"${btoa("fill/new")}"`]);
    await watch.cancel();

    // Without a restart, a member that loses its majority still answers. Patroni's failsafe mode relies on that.
    await Promise.all(cluster.others("n1").map((name) => cluster.process(name).killed()));
    await until("n1 has no leader", async () => (await cluster.status("n1")).group.leader === null);
    assert.equal(await countAt(cluster, "n1"), KEYS + 1);
    assert.equal(await isServingGrpc(etcd), true);
    for (const page of ["livez", "health?serializable=true"]) {
      assert.match(await get(`${etcd}/${page}`), /^200/);
    }
  }),
);

test("a single member comes up by itself, and its first answers have all keys and all users", () =>
  withCluster({ names: ["n1"], services: "etcd", flags: ["--bcrypt-cost", "4"] }, async (cluster) => {
    const etcd = `${cluster.etcd("n1")}/v3`;
    const restart = async (): Promise<string> => {
      await cluster.process("n1").killed();
      return cluster.launch("n1").until("n1 answers", async () => {
        const answer = await tryPost(`${etcd}/kv/range`, COUNT);
        return !answer.startsWith("503") && answer;
      });
    };
    await fill(cluster, "n1", 1000, 10_000);
    assert.match(await restart(), /"count":"1000"/);
    await post(`${etcd}/auth/user/add`, { name: "root", password: "secret" });
    await post(`${etcd}/auth/role/add`, { name: "root" });
    await post(`${etcd}/auth/user/grant`, { user: "root", role: "root" });
    await post(`${etcd}/auth/enable`, {});
    assert.match(await restart(), /user name is empty/);
  }));

/** The error code of a DNS query to the lock service of `n1`, for a name that does not exist. */
function queryDns(cluster: Cluster): Promise<unknown> {
  const resolver = new Resolver();
  resolver.setServers([`${cluster.host}:${cluster.base("n1") + 9}`]);
  return resolver.resolve4("web.example.com").catch((error: NodeJS.ErrnoException) => error.code);
}

function readOnlySession(t: TestContext, cluster: Cluster): Promise<RawClient> {
  const options = { host: cluster.host, readOnly: true };
  return until("a session is open", () => RawClient.connect(t, cluster.base("n1") + 3, options));
}

test("a member that restarts alone serves no reads in its other services either, except in ZooKeeper's read-only mode", (t) => {
  const services = "zookeeper,chubby,documents";
  const flags = ["--zookeeper-local-sessions", "on", "--zookeeper-tick-ms", "500"];
  return withCluster({ services, flags }, async (cluster) => {
    const http = cluster.http("n1");
    const session = await zookeeperAt(t, cluster, "n1");
    for (const { op, record } of [create("/kept"), create("/later")]) {
      assert.equal((await session.request(op, record)).code, 0);
    }
    assert.equal(await queryDns(cluster), "ENOTFOUND");
    await restartAlone(cluster);

    assert.equal(await queryDns(cluster), "ESERVFAIL");
    const reader = await readOnlySession(t, cluster);
    assert.ok(reader.isReadOnly);
    assert.equal((await reader.request(EXISTS, read("exists", "/kept").record)).code, 0);
    assert.match(await tryPost(`${http}/views/chubby/locks`, {}), /^503/);
    // No group may report statistics yet. That includes the documents service, which runs in its own thread.
    for (const { stats } of (await cluster.status("n1")).groups) assert.deepEqual(stats, {});
    const file = path.join(cluster.directory, "backup");
    await quorate("backup", file, "--serializable", "--endpoints", http);
    assert.ok(fs.existsSync(file));

    await cluster.start("n2", "n3");
    await cluster.serving("n1");
    assert.equal(await queryDns(cluster), "ENOTFOUND");
  });
});

/**
 * Checks that a service does not harm the other services on its node when it computes for a long time, uses much memory
 * or fails to start.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { manyMaps, storeUpdate } from "@quorate/testkit/large-document";
import { callPairings } from "@quorate/testkit/pairings";
import { until } from "@quorate/testkit/wait";
import { ObservedChain } from "../ethereum/observed-chain.ts";

const LARGE = manyMaps(20_000);
/** Deadline for a member to merge the large update, even on a busy machine. */
const MERGE_MS = 120_000;
const ALONE = ["n1"] as const;

async function put(cluster: Cluster, name: NodeName): Promise<void> {
  const request = { method: "POST", body: '{"key":"aw=="}' };
  assert.equal((await fetch(`http://${cluster.etcd(name)}/v3/kv/put`, request)).status, 200);
}

async function get(cluster: Cluster, name: NodeName, route: string): Promise<string> {
  return (await fetch(`http://${cluster.http(name)}${route}`)).text();
}

/** Limits the heap of every node that starts during the test. */
function limitHeap(t: TestContext, megabytes: number): void {
  process.env["NODE_OPTIONS"] = `--max-old-space-size=${megabytes}`;
  t.after(() => delete process.env["NODE_OPTIONS"]);
}

test("etcd keeps serving while a slow eth_call runs into its time limit", () =>
  withCluster({ names: ALONE, services: "etcd,ethereum", flags: ["--chain", "dev"] }, async (cluster) => {
    let answer: string | undefined;
    // This call would take about twelve seconds to execute.
    const call = callPairings(new ObservedChain(cluster).url("n1"), 1200);
    void call.then((text) => (answer = text));
    // Send enough writes that the long call is certain to have begun before the last one.
    for (let count = 0; count < 50; count++) await put(cluster, "n1");
    assert.match(await get(cluster, "n1", "/health"), /"true"/);
    assert.equal(answer, undefined);
    assert.match(await call, /execution aborted \(timeout = 5s\)/);
  }));

test("a large document causes no election, not even in its own group", () =>
  withCluster({ services: "etcd,documents", flags: ["--election-ms", "1000"] }, async (cluster) => {
    const groupsOf = async (name: NodeName) => (await cluster.status(name)).groups;
    const terms = async () => (await groupsOf("n1")).map(({ term }) => term);
    const before = await terms();
    assert.equal(await storeUpdate(cluster.http("n1"), "large", LARGE), "");
    for (const name of NAMES) {
      const hasIt = async () => (await groupsOf(name))[1]!.stats["documents"] === 1;
      await until(`${name} has the document`, hasIt, MERGE_MS);
    }
    assert.deepEqual(await terms(), before);
  }));

test("with a small heap, documents are closed or refused", (t) => {
  limitHeap(t, 80);
  return withCluster({ names: ALONE, services: "etcd,documents" }, async (cluster) => {
    // When all five documents are open, they need more memory than the heap has.
    const update = manyMaps(4000);
    for (let count = 0; count < 5; count++) {
      assert.equal(await storeUpdate(cluster.http("n1"), `${count}`, update), "");
    }
    assert.match(await storeUpdate(cluster.http("n1"), "large", manyMaps(10_000)), /would not fit/);
    assert.match(await get(cluster, "n1", "/metrics"), /failures_total\{service="documents"\} 0$/m);
  });
});

test("a service that exceeds its heap is reported and restarted, and etcd serves", (t) =>
  withCluster({ names: ALONE, services: "etcd,documents" }, async (cluster) => {
    assert.equal(await storeUpdate(cluster.http("n1"), "large", manyMaps(8000)), "");
    await cluster.kill("n1");
    limitHeap(t, 32);
    cluster.launch("n1");
    const failure = /documents has failed and starts again in 500 ms: its heap is exhausted: give/;
    await cluster.process("n1").until("it has failed twice", () => failure.test(cluster.log("n1")));
    await put(cluster, "n1");
  }));

test("a chain that cannot be opened is reported with a remedy", () =>
  withCluster(chainBy("proof-of-authority", { flags: ["--empty-block-period", "1"] }), async (cluster) => {
    const chain = new ObservedChain(cluster);
    await chain.grows("n3", 2n);
    await cluster.kill("n3");
    const own = path.join(cluster.dataDir("n3"), "ethereum");
    const manifest = fs.readdirSync(own).find((file) => file.startsWith("MANIFEST"))!;
    fs.truncateSync(path.join(own, manifest));
    const damaged = cluster.launch("n3");
    await damaged.until("it says what to do", () =>
      /the chain in .* keep the data directory, and start with another/.test(cluster.log("n3")),
    );

    await cluster.kill("n3");
    fs.renameSync(cluster.dataDir("n3"), `${cluster.dataDir("n3")}.damaged`);
    await cluster.start("n3");
    await chain.grows("n3", 2n);
  }));

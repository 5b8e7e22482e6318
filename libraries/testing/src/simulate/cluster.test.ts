import assert from "node:assert/strict";
import { test } from "node:test";

import { simulate, SimulationFailure } from "@quorate/package/testing";

const SCRIPTED = { seeds: 2, faults: [] } as const;
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

test("a write survives the crash of the leader, and then of all members", () =>
  simulate({ ...SCRIPTED, nodes: 5 }, async ({ cluster }) => {
    const q = cluster.connect();
    const large = "x".repeat(100_000);
    await q.put("a", large);
    const first = await cluster.leader();
    cluster.crash(first);
    assert.notEqual(await cluster.leader(), first);
    assert.equal(await q.get("a"), large);
    for (const name of cluster.nodes) cluster.restart(name);
    assert.equal(await q.get("a"), large);
    assert.deepEqual((await q.members()).map(({ name }) => name).toSorted(), cluster.nodes);
  }));

test("a member that is cut off refuses its clients until the partition heals", () =>
  simulate(SCRIPTED, async ({ cluster }) => {
    const old = await cluster.leader();
    const stranded = cluster.connect({ nodes: [old], timeoutMs: 3000 });
    cluster.cut(old);
    const next = await cluster.leader();
    await cluster.connect({ nodes: [next] }).put("a", "1");
    await sleep(2000);
    const refusal = { code: "unavailable", outcome: "never", message: /no leader/ };
    await assert.rejects(stranded.put("a", "2"), refusal);
    cluster.heal();
    assert.equal(await stranded.get("a"), "1");
  }));

test("a write to a paused member has an unknown outcome, and happens when the member resumes", () =>
  simulate({ ...SCRIPTED, nodes: 1 }, async ({ cluster }) => {
    const q = cluster.connect();
    await q.put("a", "1");
    cluster.pause("n1");
    await assert.rejects(q.put("a", "2"), { code: "unavailable", outcome: "unknown" });
    cluster.heal();
    await sleep(100);
    assert.equal(await q.get("a"), "2");
  }));

test("a client explains that nobody answers, whether the members are down or out of reach", () =>
  simulate(SCRIPTED, async ({ cluster, network }) => {
    network.isolate("test");
    await assert.rejects(cluster.connect().get("a"), /no answer within 2000 ms/);
    network.heal();
    for (const name of cluster.nodes) cluster.crash(name);
    await assert.rejects(cluster.connect().get("a"), /connection refused/);
    await assert.rejects(cluster.leader(), /no leader within 30000 ms/);
  }));

test("a watch leaves a silent member after unanswered PINGs, and misses nothing", () =>
  simulate(SCRIPTED, async ({ cluster, network, host }) => {
    const q = cluster.connect();
    await cluster.leader();
    // The watcher can reach only n1 at first, so its stream is on that member.
    const watcher = host("watcher", async () => {
      const changes = await cluster.connect().watch("a");
      return (await changes.next()).value as unknown;
    });
    network.cut("watcher", "n2");
    network.cut("watcher", "n3");
    await sleep(5000);
    network.heal();
    network.cut("watcher", "n1");
    const revision = await q.put("a", "1");
    const begin = performance.now();
    assert.equal(((await watcher.done) as { revision: number }).revision, revision);
    assert.ok(performance.now() - begin > 6000);
  }));

test("the lock of a crashed host passes on when its lease expires", () =>
  simulate(SCRIPTED, async ({ cluster, host }) => {
    const holder = host("holder", () => cluster.connect().lock("job", () => sleep(60_000)));
    await sleep(1000);
    holder.crash();
    const begin = performance.now();
    await cluster.connect().lock("job", () => {});
    const waitedMs = performance.now() - begin;
    assert.ok(waitedMs > 9000 && waitedMs < 12_000, `waited ${waitedMs} ms`);
  }));

test("the timeline of a failure shows elections and the client's calls", async () => {
  const failing = simulate(SCRIPTED, async ({ cluster }) => {
    await cluster.connect().lock("job", (lock) => lock.put("owner", "me"));
    assert.fail("on purpose");
  });
  await assert.rejects(failing, (error) => {
    assert.ok(error instanceof SimulationFailure);
    const story = /becomes the cluster's leader[^]*grant a lease of 10 s[^]*put owner[^]*delete __quorate\/locks/;
    assert.match(error.timeline.join("\n"), story);
    return true;
  });
});

test("the cluster rejects unknown members and options", () =>
  simulate(SCRIPTED, ({ cluster }) => {
    assert.throws(() => cluster.crash("n4"), /no node n4; there are n1, n2, n3/);
    assert.throws(() => cluster.connect({ nodes: ["n4"] }), RangeError);
    assert.throws(() => cluster.connect({ user: "ada" } as object), /user is not an option/);
  }));

/** Tests the client against a cluster with default settings, whose small quota makes it compact all the time. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import { Cluster } from "quorate/testing";

import type { Quorate } from "./index.ts";

const QUOTA = 1 << 20;
const LARGE = "x".repeat(100_000);

async function begin(t: TestContext, nodes: number): Promise<Cluster> {
  const cluster = await Cluster.start({ nodes, flags: { quotaBytes: QUOTA, quotaMemoryBytes: QUOTA / 4 } });
  t.after(() => cluster.close());
  return cluster;
}

/** Overwrites one key until the revision at which this call began has been compacted. */
async function outlastHistory(q: Quorate): Promise<void> {
  const after = await q.put("noise", "");
  await until("the history is compacted", async () => {
    for (let i = 0; i < 10; i++) await q.put("noise", LARGE);
    const signal = AbortSignal.timeout(50);
    try {
      for await (const _ of await q.watch("noise", { after, signal })) break;
      return false;
    } catch (error) {
      return String(error).includes("compacted");
    }
  });
}

test("a cluster that only hands out locks never fills up, and its other clients notice nothing", async (t) => {
  const cluster = await begin(t, 3);
  const problems: unknown[] = [];
  // A slow machine lets the job miss a due time, which has nothing to do with compaction.
  const note = (...facts: unknown[]): void => void ("missed" in Object(facts[0]) || problems.push(facts));
  const q = cluster.connect({ logger: { debug: () => {}, info: () => {}, warn: note, error: note } });
  const other = cluster.connect();
  const end = new AbortController();
  const { signal } = end;

  const flags = await q.live("flags/");
  const changes = await q.watch("flags/on", { signal });
  const terms: string[] = [];
  const resign = new AbortController();
  const leadUntil = (name: string, client: Quorate, stop: AbortSignal) =>
    client.lead("leader", async () => {
      terms.push(name);
      await until(`${name} resigns`, () => stop.aborted, 300_000);
    });
  const first = leadUntil("first", q, resign.signal);
  await until("the first instance leads", () => terms.length === 1);
  const second = leadUntil("second", other, signal);
  let runs = 0;
  const job = q.every("job", 1000, () => void runs++, { signal });

  // About 900 locks fill the memory quota.
  await Promise.all(
    Array.from({ length: 40 }, async (_, worker) => {
      for (let i = 0; i < 50; i++) await other.lock(`lock${worker % 20}`, () => {});
    }),
  );

  assert.deepEqual(terms, ["first"]);
  resign.abort();
  await until("the second instance leads", () => terms.length === 2);
  await other.put("flags/on", "yes");
  for await (const { value } of changes) if (value === "yes") break;
  await until("the live map has the flag", () => [...flags.values()].includes("yes"));
  const before = runs;
  await until("the job runs again", () => runs > before);
  end.abort();
  await Promise.all([first, second, job]);
  assert.deepEqual(problems, []);
});

test("the watch of a quiet key resumes after a restart, although its last change is compacted", async (t) => {
  const cluster = await begin(t, 1);
  const q = cluster.connect();
  const change = (await q.watch("quiet")).next();
  await outlastHistory(q);
  await until("no further compaction is due", async () => {
    const status = await fetch(`http://${cluster.address("n1")}/v3/maintenance/status`, { method: "POST", body: "{}" });
    // The cast is safe because etcd's status always has this field.
    return Number(((await status.json()) as { dbSize: string }).dbSize) < 0.75 * QUOTA;
  });
  // This reply follows the last progress notification on the same connection.
  await q.get("quiet");
  await cluster.restart("n1");
  await cluster.connect().put("quiet", "1");
  assert.equal((await change).value?.value, "1");
});

test("a transaction runs again if its revision is compacted between two reads", async (t) => {
  const q = (await begin(t, 1)).connect();
  let attempts = 0;
  await q.txn(async (tx) => {
    await tx.get("a");
    if (++attempts === 1) await outlastHistory(q);
    tx.put("sum", (await tx.get("b")) ?? "0");
  });
  assert.deepEqual([attempts, await q.get("sum")], [2, "0"]);
});

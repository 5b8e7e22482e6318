import assert from "node:assert/strict";
import { test } from "node:test";

import { METHODS } from "../wire/methods.ts";
import { type EtcdClient, TestCluster } from "./harness.fixture.ts";

const NO_SPACE = { code: 8, details: "etcdserver: mvcc: database space exceeded" };
const QUOTA = 1 << 20;
const VALUE = Buffer.alloc(100_000);
/** Number of puts that fit into the quota, plus the one that exceeds it. */
const MAX_PUTS = Math.ceil(QUOTA / VALUE.length);

/** Puts values until a put is rejected. Returns the number of successful puts. */
async function fill(client: EtcdClient): Promise<number> {
  let puts = 0;
  await assert.rejects(async () => {
    for (; puts <= MAX_PUTS; puts++) await client.put("large", VALUE);
  }, NO_SPACE);
  return puts;
}

test("a member accepts no more concurrent puts than its quota holds, and then all members are full", async (t) => {
  const cluster = await TestCluster.start(["n1", "n2", "n3"], { quotaBytes: QUOTA, autoCompactionRetention: "0" });
  t.after(() => cluster.close());
  const clients = Array.from(cluster.members.values(), (member) => cluster.client(member));
  const accepted = await Promise.all(
    clients.map(async (client) => {
      const counts = await Promise.all(Array.from({ length: 64 }, () => fill(client)));
      return counts.reduce((sum, count) => sum + count);
    }),
  );
  assert.ok(Math.max(...accepted) <= MAX_PUTS, `accepted puts: ${accepted.join(", ")}`);
  // Fill again, because the quota check may have overestimated the size of puts that were still pending.
  await fill(clients[0]!);
  for (const client of clients) {
    // After a linearizable read, the member has applied all puts.
    await client.range("absent");
    await assert.rejects(client.put("small", "1"), NO_SPACE);
    const { alarms } = await client.call(METHODS.alarm, {});
    assert.deepEqual(
      alarms.map(({ alarm }) => alarm),
      [1],
    );
  }
});

test("the put after the one that exceeds the quota is rejected by every member", async (t) => {
  const cluster = await TestCluster.start(["n1", "n2", "n3"], { quotaBytes: QUOTA, autoCompactionRetention: "0" });
  t.after(() => cluster.close());
  const puts = await fill(cluster.client(await cluster.follower()));
  assert.ok(puts > MAX_PUTS / 2 && puts <= MAX_PUTS, `${puts} puts`);
  for (const member of cluster.members.values()) {
    const client = cluster.client(member);
    await client.range("absent");
    await assert.rejects(client.put("small", "1"), NO_SPACE);
  }
});

/** Tests what happens when the client is closed during a call. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import type { Lock } from "./index.ts";
import { startLockNode, startNode, startZooKeeperNode } from "./suites/servers.fixture.ts";

for (const [server, start] of [
  ["etcd", startNode],
  ["ZooKeeper", startZooKeeperNode],
  ["Chubby", startLockNode],
] as const) {
  test(`${server}: a lease that is ending when its client is closed ends at once`, async (t) => {
    const { client } = await start(t);
    const q = client();
    const lease = await q.lease(30);
    await lease.put("nodes/a", "1");
    await Promise.all([lease.end(), q.close()]);
    assert.equal(await client().get("nodes/a"), undefined);
  });

  test(`${server}: a second call of close waits until the leases have ended`, async (t) => {
    const { client } = await start(t);
    const q = client();
    await (await q.lease(30)).put("nodes/a", "1");
    const ended: string[] = [];
    await Promise.all(["first", "second"].map((call) => q.close().then(() => ended.push(call))));
    assert.deepEqual(ended, ["first", "second"]);
    assert.equal(await client().get("nodes/a"), undefined);
  });
}

test("ZooKeeper: a call that is interrupted by close is not reported as refused", async (t) => {
  const q = (await startZooKeeperNode(t)).client();
  await q.put("a", "1");
  const closing = q.close();
  // Wait one tick, so that the next call is made after the request that ends the session.
  await new Promise(setImmediate);
  await Promise.all([closing, assert.rejects(q.get("a"), { code: "closed" })]);
});

test("work that waits for close keeps its lock, and does not wait for ever", async (t) => {
  const { client } = await startNode(t);
  const q = client();
  await q.lock("job", async () => {
    const waiting = assert.rejects(
      q.lock("job", () => {}),
      { code: "closed" },
    );
    await Promise.all([q.close({ timeoutMs: 1 }), waiting]);
    assert.equal((await client().locks("job"))[0]?.holders.length, 1);
  });
});

test("a leader that only waits for its signal keeps the process running", async (t) => {
  const q = (await startNode(t)).client();
  const resigning = new AbortController();
  const work = async ({ signal }: Lock): Promise<void> => {
    // Neither this timer nor the node keeps the process running, so without the client the test would be cancelled.
    setTimeout(() => resigning.abort(), 200).unref();
    await once(signal, "abort");
  };
  await assert.rejects(q.lead("job", work, { signal: resigning.signal }), { name: "AbortError" });
});

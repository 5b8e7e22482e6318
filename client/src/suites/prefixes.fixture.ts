/** Deletions by prefix on etcd, where ranges contain the keys of locks. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import type { StartServer } from "./servers.fixture.ts";

/** @param server - The server's name, used in the test titles. */
export function testPrefixes(server: string, start: StartServer): void {
  test(`${server}: a deletion by prefix is one step among few locks, and spares any number of them`, async (t) => {
    const { client } = await start(t);
    const q = client();
    for (const count of [3, 150]) {
      const names = Array.from({ length: count }, (_, n) => `orders/${n}`);
      await Promise.all(names.map((name) => q.put(name, "open")));
      let [held, isDeleted] = [0, false];
      const work = (): Promise<unknown> => (held++, until(() => isDeleted));
      const locks = names.map((name) => q.lock(name, work, { ttlMs: 30_000 }));
      await until(() => held === count);
      const before = await q.put("other", "");
      assert.equal(await q.delete({ prefix: "orders/" }), count);
      if (count === 3) assert.equal(await q.put("other", ""), before + 2);
      assert.equal((await q.locks({ prefix: "orders/" })).length, count);
      isDeleted = true;
      await Promise.all(locks);
    }
  });

  test(`${server}: a deletion by prefix spares locks that begin during it`, async (t) => {
    const { client } = await start(t);
    const [q, other] = [client(), client()];
    const stop = new AbortController();
    const workers = [1, 2, 3, 4].map(async (n) => {
      while (!stop.signal.aborted) await other.lock(`jobs/${n}`, (lock) => lock.put("last", ""));
    });
    const deletions = async (): Promise<void> => {
      for (let round = 0; round < 30; round++) {
        await q.txn((tx) => ["jobs/0", "jobs/9"].forEach((key) => tx.put(key, "")));
        assert.equal(await q.delete({ prefix: "jobs/" }), 2);
      }
    };
    await Promise.all([...workers, deletions().finally(() => stop.abort())]);
  });
}

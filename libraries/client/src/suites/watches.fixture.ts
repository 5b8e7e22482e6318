/** Watches and live maps, on any server of the etcd API. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { connect } from "../index.ts";
import type { StartServer } from "./servers.fixture.ts";

/** @param server - The server's name, used in the test titles. */
export function testWatches(server: string, start: StartServer): void {
  test(`${server}: a watch omits the keys of locks`, async (t) => {
    const q = (await start(t)).client();
    const changes = await q.watch({ prefix: "orders/" });
    await q.lock("orders/7", () => {});
    await q.put("orders/1", "tea");
    assert.equal((await changes.next()).value.key, "orders/1");
  });

  test(`${server}: a watch reports what changes after it has begun, and ends with its signal`, async (t) => {
    const { client } = await start(t);
    const q = client();
    const first = await q.put("a/1", "one");
    const stop = new AbortController();
    const changes = await q.watch({ prefix: "a/" }, { signal: stop.signal });
    await q.put("a/1", "two");
    await q.put("b", "not watched");
    await q.delete("a/1");
    const seen: (string | undefined)[] = [];
    for await (const { key, value } of changes) {
      assert.equal(key, "a/1");
      seen.push(value);
      if (seen.length === 2) stop.abort();
    }
    assert.deepEqual(seen, ["two", undefined]);
    for await (const { value, revision } of await q.watch("a/1", { after: first })) {
      assert.equal(value, "two");
      assert.equal(revision, first + 1);
      break;
    }
  });

  test(`${server}: a live map follows its keys, and ends with the client`, async (t) => {
    const { client } = await start(t);
    const [a, b] = [client(), client()];
    await a.put("limits/rate", "10");
    const changes: unknown[] = [];
    const { promise: last, resolve: onLast } = Promise.withResolvers<void>();
    const limits = await b.live("limits/", (name, value) => {
      changes.push([name, value, limits.size]);
      if (value === undefined) onLast();
    });
    assert.deepEqual([...limits], [["rate", "10"]]);
    // Both changes of the transaction are in the map before the first one is reported.
    await a.txn((tx) => {
      tx.put("limits/rate", "20");
      tx.put("limits/burst", "5");
    });
    await a.delete("limits/rate");
    await last;
    assert.deepEqual(changes, [
      ["rate", "20", 2],
      ["burst", "5", 2],
      ["rate", undefined, 1],
    ]);
  });

  test(`${server}: a watch cannot begin without a server`, async () => {
    const q = connect("127.0.0.1:1", { timeoutMs: 200 });
    const resumed = q.watch("a", { after: 1 });
    await assert.rejects(resumed, { code: "unavailable", outcome: "never" });
    await q.close();
  });
}

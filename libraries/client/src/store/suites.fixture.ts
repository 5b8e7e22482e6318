/** The suites of the other backends, and what PostgreSQL and memory promise beyond them. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { testKeys } from "../suites/keys.fixture.ts";
import { testLocks } from "../suites/locks.fixture.ts";
import { testQueues } from "../suites/queues.fixture.ts";
import { testRecipes } from "../suites/recipes.fixture.ts";
import type { Server, StartServer } from "../suites/servers.fixture.ts";
import { testSharing } from "../suites/sharing.fixture.ts";
import { testWatches } from "../suites/watches.fixture.ts";

const CASES: Readonly<Record<string, (server: Server) => Promise<void>>> = {
  async "any text is a key, and any bytes are a value"({ client }) {
    const q = client();
    const keys = ["k", "k\0", "k\0\0", "k$$'\\\"; --", "k%_", "k\u{10ffff}\u{10ffff}"];
    const bytes = Buffer.from([0, 0xff, 0x27, 0x5c]);
    for (const key of keys.toReversed()) await q.put(key, bytes);
    assert.deepEqual(
      (await q.list({ prefix: "k" })).map((entry) => [entry.key, entry.bytes]),
      keys.map((key) => [key, bytes]),
    );
    for (const key of keys) {
      assert.equal(await q.lock(key, async () => (await q.locks(key))[0]?.holders[0]?.value, { value: key }), key);
      assert.equal(await q.delete(key), 1);
    }
  },

  async "what does not fit is refused, and changes nothing"({ client }) {
    const q = client();
    // Random text, because PostgreSQL would compress a repetitive key.
    const longest = Buffer.from(crypto.getRandomValues(new Uint8Array(1536))).toString("base64");
    await q.semaphore(longest, Number.MAX_SAFE_INTEGER, (permit) => permit.put(longest, "fits"), {
      ttlMs: 2_000_000_000,
    });
    const half = "x".repeat(800_000);
    for (const call of [
      () => q.txn((tx) => (tx.put("a", "1"), tx.put(`${longest}x`, "1"))),
      () => q.txn((tx) => (tx.put("a", half), tx.put("b", half))),
      () => q.put("a", half + half),
      () => q.lock(`${longest}x`, () => {}),
      () => q.lock("a", () => {}, { value: half }),
    ]) {
      await assert.rejects(call, {
        code: "refused",
        outcome: "never",
        message: /too large: it has \d+ bytes, and the limit is/,
      });
    }
    assert.equal((await q.list({ prefix: "" })).length, 1);
  },

  async "a transaction reads the state of its first read"({ client }) {
    const q = client();
    for (const key of ["changed", "deleted"]) await q.put(key, "old");
    const seen = await q.txn(async (tx) => {
      await tx.get("first");
      for (const key of ["changed", "changed", "created", "created"]) await q.put(key, "new");
      await q.delete("deleted");
      return Promise.all(["changed", "deleted", "created"].map((key) => tx.get(key)));
    });
    assert.deepEqual(seen, ["old", "old", undefined]);
  },

  async "a large prefix is listed, watched and followed completely, and no transaction is seen in part"({ client }) {
    const q = client();
    const keys = Array.from({ length: 4500 }, (_, n) => `big/${1e4 + n}`);
    const sizes = new Set<number>();
    const live = await client().live("big/", () => sizes.add(live.size));
    const changes = await q.watch({ prefix: "big/" });
    for (let at = 0; at < keys.length; at += 100)
      await q.txn((tx) => keys.slice(at, at + 100).forEach((key) => tx.put(key, "v")));
    assert.deepEqual(
      (await q.list({ prefix: "big/" })).map(({ key }) => key),
      keys,
    );
    assert.equal(await q.delete({ prefix: "big/" }), keys.length);
    for (const key of [...keys, ...keys]) assert.equal((await changes.next()).value.key, key);
    await until(() => sizes.has(0));
    assert.deepEqual([...sizes], [...Array.from({ length: 45 }, (_, n) => 100 * (n + 1)), 0]);
  },

  async "a watch cannot begin at a revision that does not exist yet"({ client }) {
    const q = client();
    await assert.rejects(q.watch("a", { after: (await q.put("a", "1")) + 1 }), { code: "compacted" });
  },

  async "the second holder of a shared lock can write under it"({ client }) {
    const [q, options] = [client(), { shared: true }];
    await q.lock("report", () => client().lock("report", (second) => second.put("a", "1"), options), options);
    assert.equal(await q.get("a"), "1");
  },

  async "a caller with more permits passes those that wait for fewer"({ client }) {
    const q = client();
    const { waiter } = await q.semaphore("mixed", 2, () =>
      q.semaphore("mixed", 2, async () => {
        const waiter = q.semaphore("mixed", 2, () => {});
        await q.semaphore("mixed", 4, (permit) => permit.put("passed", "yes"), { timeoutMs: 20_000 });
        return { waiter };
      }),
    );
    await waiter;
  },

  async "a lock whose client was closed during its work is not released, but expires"({ client }) {
    const [q, other] = [client(), client()];
    const work = async (): Promise<void> => {
      await q.close({ timeoutMs: 0 });
      assert.equal((await other.tryLock("job", () => {})).isAcquired, false);
      await other.lock("job", () => {}, { timeoutMs: 20_000 });
    };
    await assert.rejects(q.lock("job", work, { ttlMs: 2000 }), { code: "lost" });
  },
};

/** @param server - The server's name, used in the test titles. */
export function testStore(server: string, start: StartServer, canBeDown: boolean = true): void {
  testKeys(server, start, canBeDown);
  for (const suite of [testWatches, testLocks, testQueues, testRecipes, testSharing]) suite(server, start);
  for (const [title, run] of Object.entries(CASES)) test(`${server}: ${title}`, async (t) => run(await start(t)));
}

/** Keys, transactions and leases, on all servers that have them. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { connect, QuorateError } from "../index.ts";
import type { StartServer } from "./servers.fixture.ts";

/**
 * @param server - The server's name, used in the test titles.
 * @param canBeDown - False for memory, where every address exists.
 */
export function testKeys(server: string, start: StartServer, canBeDown: boolean = true): void {
  test(`${server}: keys are written, read, listed and deleted`, async (t) => {
    const { client } = await start(t);
    const q = client();
    assert.equal(await q.get("a/1"), undefined);
    const revision = await q.put("a/1", "one");
    await q.put("a/2", new Uint8Array([0xc3, 0xa4]));
    await q.put("b", "");
    assert.equal(await q.get("a/1"), "one");
    assert.equal(await q.get("b"), "");
    const entries = await q.list({ prefix: "a/" });
    assert.deepEqual(
      entries.map(({ key, value }) => [key, value]),
      [
        ["a/1", "one"],
        ["a/2", "ä"],
      ],
    );
    assert.equal(entries[0]!.revision, revision);
    assert.equal((await q.list({ prefix: "" })).length, 3);
    assert.equal(await q.delete({ prefix: "a/" }), 2);
    assert.equal(await q.delete("a/1"), 0);
    assert.equal((await q.list({ prefix: "" })).length, 1);
  });

  test(`${server}: transactions that change the same key take effect one after the other`, async (t) => {
    const { client } = await start(t);
    const clients = [client(), client(), client()];
    const add = (index: number): Promise<void> =>
      clients[index % clients.length]!.txn(async (tx) => {
        const [count, last] = await Promise.all([tx.get("count"), tx.get("last")]);
        assert.equal(count, last, "both values are from one revision");
        const next = String(Number(count ?? 0) + 1);
        tx.put("count", next);
        tx.put("last", next);
        assert.equal(await tx.get("count"), next);
      });
    await Promise.all(Array.from({ length: 12 }, (_, index) => add(index)));
    assert.equal(await clients[0]!.get("count"), "12");
  });

  test(`${server}: a transaction that throws changes nothing`, async (t) => {
    const { client } = await start(t);
    const q = client();
    const stop = new Error("stop");
    const work = q.txn((tx) => {
      tx.put("a", "1");
      throw stop;
    });
    await assert.rejects(work, stop);
    assert.equal(await q.get("a"), undefined);
  });

  test(`${server}: keys of a lease disappear with it`, async (t) => {
    const { client } = await start(t);
    const [a, b] = [client(), client()];
    const lease = await a.lease({ ttlMs: 10_000 });
    await lease.put("nodes/a", "10.0.0.1");
    assert.equal(await b.get("nodes/a"), "10.0.0.1");
    await lease.close();
    assert.ok(lease.signal.aborted);
    assert.equal(await b.get("nodes/a"), undefined);
    await assert.rejects(lease.put("nodes/a", "10.0.0.1"), { code: "closed", outcome: "never" });
    const other = await a.lease({ ttlMs: 10_000 });
    await other.put("nodes/b", "");
    await a.close();
    assert.equal(await b.get("nodes/b"), undefined);
  });

  test(`${server}: errors say what is wrong, and that nothing was executed`, async (t) => {
    const { client } = await start(t);
    const q = client();
    await assert.rejects(q.put("", "x"), TypeError);
    await assert.rejects(q.lease({ ttlMs: 30 }), RangeError);
    const large = q.put("a", "x".repeat(2 << 20));
    await assert.rejects(large, { name: "QuorateError", code: "refused", outcome: "never" });
    await q.close();
    await assert.rejects(q.get("a"), { code: "closed" });
    assert.throws(() => connect("localhost"), /is not a node address: use HOST:PORT/);
    assert.throws(() => connect("https://a:1,http://b:1"), /either/);
  });

  if (!canBeDown) return;
  test(`${server}: a write to a cluster that is not there was never executed`, async (t) => {
    const { address, client } = await start(t);
    const [scheme] = /^(\w+:\/\/)?/.exec(address)!;
    const q = connect(`${scheme}127.0.0.1:1`, { timeoutMs: 200 });
    await assert.rejects(q.put("a", "1"), (error) => {
      assert.ok(error instanceof QuorateError);
      assert.deepEqual([error.code, error.outcome], ["unavailable", "never"]);
      return true;
    });
    const unavailable = { code: "unavailable", outcome: "never" };
    await assert.rejects(
      q.txn((tx) => tx.get("a")),
      unavailable,
    );
    await q.close();
    // The first endpoint is down, so the client must fail over to the second.
    const other = connect(["127.0.0.1:1", address]);
    await other.put("a", "1");
    await other.close();
    assert.equal(await client().get("a"), "1");
  });
}

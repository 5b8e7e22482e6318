/** Locks and leaders, on etcd and ZooKeeper. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Lock } from "../index.ts";
import { testHolders } from "./holders.fixture.ts";
import type { StartServer } from "./servers.fixture.ts";

/** @param server - The server's name, used in the test titles. */
export function testLocks(server: string, start: StartServer): void {
  testHolders(server, start);

  test(`${server}: holders of a lock follow each other, with increasing tokens`, async (t) => {
    const { client } = await start(t);
    const clients = [client(), client(), client()];
    const tokens: number[] = [];
    let holders = 0;
    const work = async ({ token, put }: Lock): Promise<string> => {
      assert.equal(++holders, 1);
      tokens.push(token);
      await put("last", String(token));
      holders--;
      return "done";
    };
    const results = await Promise.all(clients.map((q) => q.lock("jobs", work)));
    assert.deepEqual(results, ["done", "done", "done"]);
    assert.equal(tokens.length, 3);
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => a - b),
    );
    assert.equal(await clients[0]!.get("last"), String(tokens[2]));
    assert.equal((await clients[0]!.locks("jobs")).length, 0);
  });

  test(`${server}: a client can stop waiting for a lock`, async (t) => {
    const { client } = await start(t);
    const [a, b] = [client(), client()];
    await a.lock("jobs", async () => {
      const signal = AbortSignal.timeout(100);
      const waiting = b.lock("jobs", () => assert.fail("the lock is held"), { signal });
      await assert.rejects(waiting, { code: "cancelled" });
      assert.equal((await a.locks("jobs"))[0]?.waiting, 0);
    });
    // A caller that has given up must not get the lock, even if it is free.
    const controller = new AbortController();
    const { signal } = controller;
    const late = b.lock("jobs", () => assert.fail("the caller has given up"), { signal });
    controller.abort();
    await assert.rejects(late, { code: "cancelled" });
  });

  test(`${server}: after the loss of a lock its holder can write nothing through it`, async (t) => {
    const { client } = await start(t);
    const [a, b] = [client(), client()];
    const work = async (lock: Lock): Promise<void> => {
      await lock.put("owner", "a");
      await client().breakLock("jobs");
      await b.lock("jobs", ({ put }) => put("owner", "b"));
      const lost = { code: "lost", outcome: "never" };
      await assert.rejects(lock.put("owner", "a"), lost);
      await assert.rejects(lock.delete("owner"), lost);
      await assert.rejects(
        lock.txn((tx) => tx.put("owner", "a")),
        lost,
      );
      assert.ok(lock.signal.aborted);
    };
    await assert.rejects(a.lock("jobs", work), { code: "lost" });
    assert.equal(await b.get("owner"), "b");
  });

  test(`${server}: an error of the work releases the lock and reaches the caller`, async (t) => {
    const { client } = await start(t);
    const q = client();
    const failure = new Error("no paper");
    await assert.rejects(
      q.lock("printer", () => Promise.reject(failure)),
      failure,
    );
    assert.equal(await q.lock("printer", () => "free"), "free");
  });

  test(`${server}: a client that lost the leadership is elected again, and its errors end the candidacy`, async (t) => {
    const { client } = await start(t);
    const a = client();
    const tokens: number[] = [];
    const result = await a.lead("reports", async ({ token, put }) => {
      tokens.push(token);
      if (tokens.length === 1) await client().breakLock("reports");
      await put("reported", "yes");
      return "ended";
    });
    assert.equal(result, "ended");
    assert.equal(tokens.length, 2);
    const failure = new TypeError("a bug");
    await assert.rejects(
      a.lead("reports", () => Promise.reject(failure)),
      failure,
    );
  });
}

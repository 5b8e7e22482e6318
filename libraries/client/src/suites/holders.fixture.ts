/** Tests of how lock holders stop, and of what other clients can read about them. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import type { Lock, Quorate } from "../index.ts";
import type { StartServer } from "./servers.fixture.ts";

const tryLock = async (q: Quorate, shared = false) =>
  (await q.tryLock("job", () => {}, { shared })).isAcquired ? "free" : "busy";

export function testHolders(server: string, start: StartServer): void {
  test(`${server}: a holder's signal aborts when its lock is broken, and the next holder waits for the lock-delay`, async (t) => {
    const { client } = await start(t);
    const work = async ({ signal }: Lock): Promise<void> => {
      await Promise.all([once(signal, "abort"), client().breakLock("job")]);
      assert.equal(await tryLock(client()), "busy");
      assert.deepEqual((await client().locks("job"))[0]?.holders, []);
    };
    await assert.rejects(client().lock("job", work, { lockDelayMs: 10_000 }), { code: "lost" });
  });

  test(`${server}: the lock-delay ends with a release, and also if the work never stops`, async (t) => {
    const { client } = await start(t);
    const q = client();
    await q.lock("job", () => {}, { lockDelayMs: 10_000 });
    assert.equal(await tryLock(q), "free");
    let next = "";
    const work = async (): Promise<void> => {
      await client().breakLock("job");
      next = await q.lock("job", () => "held");
    };
    await assert.rejects(q.lock("job", work, { lockDelayMs: 1000 }), { code: "lost" });
    assert.equal(next, "held");
  });

  for (const cause of ["its signal", "close"]) {
    test(`${server}: a leader that is stopped by ${cause} leads until its work has ended`, async (t) => {
      const { client } = await start(t);
      const [a, b] = [client(), client()];
      const stop = new AbortController();
      const work = async ({ signal, put }: Lock): Promise<void> => {
        if (cause === "close") void a.close();
        else stop.abort();
        assert.ok(signal.aborted);
        assert.equal(await tryLock(b), "busy");
        await put("last", "written");
      };
      await a.lead("job", work, { signal: stop.signal });
      assert.deepEqual([await tryLock(b), await b.get("last")], ["free", "written"]);
    });
  }

  test(`${server}: locks are listed by name and by prefix, with their holders`, async (t) => {
    const q = (await start(t)).client();
    const work = async ({ token }: Lock): Promise<void> => {
      const locks = await q.locks({ prefix: "orders/" });
      const found = locks.map(({ name, holders: [first] }) => [name, first?.token, first?.value]);
      assert.deepEqual(found, [["orders/7%2Fü", token, "me"]]);
      assert.deepEqual(await q.locks("orders"), []);
    };
    await q.lock("orders/7%2Fü", work, { value: "me", lockDelayMs: 1000 });
    assert.deepEqual(await q.locks({ prefix: "" }), []);
  });

  test(`${server}: shared holders exclude only exclusive ones`, async (t) => {
    const q = (await start(t)).client();
    const work = async (): Promise<void> => {
      const [both] = await q.lock("job", () => q.locks("job"), { shared: true });
      assert.deepEqual([both?.isShared, both?.holders.length, both?.waiting], [true, 2, 0]);
      assert.equal(await tryLock(q), "busy");
    };
    await q.lock("job", work, { shared: true, lockDelayMs: 1000 });
    await q.lock("job", async () => assert.equal(await tryLock(q, true), "busy"));
  });
}

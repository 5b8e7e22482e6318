import assert from "node:assert/strict";
import { test } from "node:test";

import { serverAt, type StartServer } from "../suites/servers.fixture.ts";
import { testStore } from "./suites.fixture.ts";

const start: StartServer = async (t) => serverAt(t, `memory://${crypto.randomUUID()}`, async () => {});

testStore("memory", start, false);

test("a store in memory outlasts its clients, and another name is another store", async (t) => {
  const [{ client }, other] = [await start(t), await start(t)];
  const first = client();
  await first.put("a", "1");
  await first.close();
  assert.deepEqual([await client().get("a"), await other.client().get("a")], ["1", undefined]);
});

test("a loop of calls in memory lets timers run", async (t) => {
  const q = (await start(t)).client();
  await q.get("loaded");
  const signal = AbortSignal.timeout(1);
  for (let calls = 0; !signal.aborted; calls++) await q.lock("a", () => assert.ok(calls < 10_000));
});

test("the history in memory is bounded, but a quiet watch keeps up with it", async (t) => {
  const q = (await start(t)).client();
  const next = (await q.watch("quiet")).next();
  for (let n = 0; n <= 10_000; n++) await q.put("busy", "");
  await assert.rejects(q.watch("busy", { after: 0 }), { code: "compacted" });
  await q.put("quiet", "now");
  assert.equal((await next).value.value, "now");
});

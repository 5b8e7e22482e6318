import assert from "node:assert/strict";
import { test } from "node:test";

import { routeAt } from "../../page/address.ts";
import type { Frame } from "../../play/frame.ts";
import { Session } from "../../play/session.ts";
import { cacheOf } from "./cache.ts";
import { gracePeriods, stateAt } from "./grace.ts";
import { leasesOf } from "./leases.ts";
import type { CellView } from "./view.ts";

async function frameAt(line: string, atMs: number): Promise<Frame<CellView>> {
  const { display, run } = await routeAt(`#chubby@2,${line}`);
  const session = new Session(display, run);
  session.seek(atMs);
  return session.frame as Frame<CellView>; // Safe: this is a Chubby run.
}

test("a grace period begins at the end of the client's lease, and ends safe with the next one", async () => {
  const faults = "3000.crash.n3~3000.crash.n1~4900.start.n1";
  const frame = await frameAt(`seed=1,scenario=manual,do=${faults}`, 8_000);
  const sessions = leasesOf(frame).clients.get("c1")!;
  const [, , last, next] = sessions.atClient;
  // This is the lease that the lesson calls M4: a new master assumes that the client has a full lease.
  const inherited = sessions.atMaster[3]!;
  assert.equal(leasesOf(frame).masters.get("n1")!.between(3_001, 8_000)[1]!.atMs, inherited.fromMs);
  assert.equal(inherited.endMs - inherited.fromMs, 2_000);
  const period = { fromMs: last!.endMs, hasJeopardy: true };
  assert.deepEqual(gracePeriods(sessions, 4_000), []);
  assert.deepEqual(gracePeriods(sessions, 5_000), [{ ...period, endMs: last!.endMs + 3_000, result: "open" }]);
  assert.deepEqual(gracePeriods(sessions, 8_000), [{ ...period, endMs: next!.fromMs, result: "safe" }]);
});

test("a late answer to a paused client grants no lease, and does not end its grace period", async () => {
  const frame = await frameAt("seed=1,scenario=manual,do=3000.pause.c1~6000.resume.c1", 6_500);
  const sessions = leasesOf(frame).clients.get("c1")!;
  const periods = gracePeriods(sessions, 6_500).map(({ fromMs, result }) => [fromMs, result]);
  assert.deepEqual(periods, [[sessions.atClient[2]!.endMs, "expired"]]);
  assert.ok(sessions.atClient.every(({ fromMs, endMs }) => fromMs < endMs));
});

test("with drifting clocks, a client's lease is drawn as outlasting the master's", async () => {
  const frame = await frameAt("servers=5,clients=3,bug=ignores-drift,seed=36,scenario=partitions", 20_000);
  assert.match(frame.finding!.text, /^c3 has a lease, but its session has ended/);
  const sessions = leasesOf(frame).clients.get("c3")!;
  assert.equal(stateAt(sessions, frame.atMs), "safe");
  assert.ok(sessions.atMaster.at(-1)!.endMs <= sessions.endTimes[0]!);
  assert.ok(sessions.endTimes[0]! < sessions.atClient.at(-1)!.endMs);
});

test("a failing seed shows the stale file in a cache", async () => {
  const frame = await frameAt("servers=5,clients=3,bug=changes-at-once,seed=1,scenario=calm", 20_000);
  assert.match(frame.finding!.text, /^c3 has \/a of generation/);
  assert.deepEqual(cacheOf(frame, "c3").stale, ["/a"]);
});

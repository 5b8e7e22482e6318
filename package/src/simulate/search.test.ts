/** Tests that a printed seed repeats its failure, although state outlives the runs. A new closure stands for a fresh process. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { type Body, failureOf } from "./failure.fixture.ts";

async function withSeed<Result>(seed: number, task: () => Promise<Result>): Promise<Result> {
  process.env["QUORATE_SEED"] = String(seed);
  return task().finally(() => delete process.env["QUORATE_SEED"]);
}

/** A client that logs in at its first call and keeps the token, as SDKs do, and that charges twice when it retries. */
function cachingClient(): Body {
  let token: unknown;
  return async ({ host }) => {
    let charges = 0;
    host("bank", (self) => self.onMessage((message) => message === "login" || ++charges));
    await host("shop", async ({ call }) => {
      const pay = async () => call("bank", (token ??= await call("bank", "login")));
      while (!(await pay().catch(() => false))) await sleep(1000);
    }).done;
    assert.equal(charges, 1);
  };
}

test("the printed seed repeats a failure that was found with a warm cache", async () => {
  for (let seed = 1; seed < 1000; seed += 50) {
    const found = await failureOf({ seed, seeds: 200 }, cachingClient());
    const again = await withSeed(found.seed, () => failureOf({ seed, seeds: 200 }, cachingClient()));
    assert.deepEqual([again.seed, again.timeline], [found.seed, found.timeline]);
    assert.equal((await failureOf({ seed: found.seed }, cachingClient())).seed, found.seed);
  }
});

test("the printed seed repeats a failure that needs what a later seed than the first has cached", async () => {
  let isCached = false;
  const body: Body = ({ seed }) => assert.ok(!((isCached ||= seed === 4) && seed === 9));
  assert.equal((await withSeed(9, () => failureOf({}, body))).seed, 9);
});

test("a failure that repeats is preferred to an earlier one that does not", async () => {
  let runs = 0;
  const error = await failureOf({}, ({ seed }) => assert.ok(++runs !== 4 && seed !== 7));
  assert.match(error.message, /^Seed 7 [^]*\nRepeat it/);
});

test("the report says if the replay's timing differed", async () => {
  let runs = 0;
  const error = await failureOf({}, () => sleep(++runs).then(() => assert.fail("boom")));
  assert.match(error.message, /its timing differed[^]*Try to repeat/);
});

test("a fake that a crash has left locked is not reported as a failure without faults", async () => {
  let lock: Promise<unknown> = Promise.resolve();
  const error = await failureOf({ faults: ["crash"] }, ({ hosts, seed }) =>
    hosts(1, () => (lock = lock.then(() => sleep(100))), { reliable: seed === 1 }),
  );
  assert.match(error.message, /host1 crashes[^]*a run has left something behind/);
});

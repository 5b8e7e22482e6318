/**
 * Tests that a printed seed repeats its failure, although state outlives the runs. A new closure stands for a fresh
 * process.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { simulate } from "@quorate/package/testing";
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

test("a failure in any one run fails the search, and also the repetition of a seed", async (t) => {
  t.mock.method(process, "emitWarning", () => {});
  const check = async (): Promise<void> => {
    let total = 0;
    await simulate({ seeds: 4 }, () => sleep(++total));
    for (let failing = 1; failing <= total; failing++) {
      let runs = 0;
      const error = await failureOf({ seeds: 4 }, () => sleep(++runs).then(() => assert.ok(runs !== failing, "boom")));
      assert.match(error.message, /boom[^]*Try to repeat/);
    }
  };
  await check();
  for (const seed of [1, 4, 9]) await withSeed(seed, check);
});

test("the printed seed repeats a failure of the first seed that needs a warm cache", async () => {
  let runs = 0;
  assert.equal((await withSeed(1, () => failureOf({}, ({ seed }) => assert.ok(++runs === 1 || seed > 1)))).seed, 1);
});

test("a warning about values does not hide a later one about timing", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  let runs = 0;
  await simulate({ seeds: 400 }, ({ seed, log }) => (seed < 200 ? log(`run ${++runs}`) : sleep(++runs)));
  assert.deepEqual(
    mock.calls.map((call) => /^Seed \d+ \w+/.exec(String(call.arguments[0]))?.[0]),
    ["Seed 2 repeats", "Seed 202 ran"],
  );
});

test("a report without shrinking says so, and lists no slow I/O if nobody has called io", async (t) => {
  t.mock.method(process, "emitWarning", () => {});
  const messages: string[] = [];
  for (let seed = 1; seed <= 20; seed++) {
    let runs = 0;
    const body: Body = ({ hosts }) => hosts(5, () => sleep(100)).then(() => assert.ok(++runs > 1));
    messages.push((await failureOf({ seed }, body)).message);
  }
  assert.match(messages.join(), /shrinking did not finish/);
  assert.doesNotMatch(messages.join(), /that matter|calls of io/);
});

test("the printed seed repeats a failure of the first seed that needs what the second has cached", async () => {
  let isCached = false;
  const body: Body = ({ seed }) => assert.ok(!((isCached ||= seed === 2) && seed === 1));
  assert.equal((await withSeed(1, () => failureOf({}, body))).seed, 1);
});

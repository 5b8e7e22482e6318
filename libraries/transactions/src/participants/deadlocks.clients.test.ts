/**
 * Deadlocks across databases among runs without `retry`. Each run has a client of its own, as in separate processes.
 */

import assert from "node:assert/strict";
import { beforeEach, test, type TestContext } from "node:test";
import { setTimeout } from "node:timers/promises";

import { messageOf } from "@quorate/kernel";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { until } from "@quorate/testkit/wait";

import type { TransactionRunOptions } from "../client/index.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { addresses, administer, SERVERS, urlOf } from "./databases.fixture.ts";
import { withPassword } from "./participant.ts";
import { schemaStatements } from "./schema.ts";

/** The runs' time limit exceeds the tests' own, so a test passes only if its deadlock is found. */
const PATIENT = { timeoutMs: 600_000 };
const BOUNDED = { timeout: 60_000 };
const ADD = "UPDATE items SET amount = amount + 1 WHERE id = 1";
const READ = "SELECT amount FROM items WHERE id = 1";
const FOUND = /deadlock across databases: lock rows in one order/;
/** Long enough for several readings of the waits. */
const WATCHED_MS = 2500;

/**
 * Cancels the runs when their test has ended, so that a deadlock that is not found fails the test instead of hanging
 * it.
 */
let testEnd: AbortSignal;

type Step = readonly [database: string, statement: string];

/**
 * A run that has taken its first step. `finish` lets it take the others and commit, and resolves to its error or "".
 */
interface Paused {
  readonly finish: () => Promise<string>;
}

function outside(name: string, text: string): ReturnType<typeof administer> {
  return administer(name === "m" ? "mariadb" : "postgres", name, text);
}

function openClient(t: TestContext, urls: Record<string, string> = addresses, lines: object[] = []): PooledClient {
  const client = new PooledClient(urls, { logger: collecting(lines), connections: 12 });
  t.after(() => client.close());
  return client;
}

function begin(client: PooledClient, steps: readonly Step[], options?: TransactionRunOptions): Promise<Paused> {
  return new Promise((onPause, reject) => {
    let goOn: (() => void) | undefined;
    const finish = () => (goOn!(), running.then(() => "", messageOf));
    const running = client.run(
      async (tx) => {
        for (const step of steps) {
          await query(tx, ...step);
          if (goOn === undefined) await new Promise<void>((resolve) => ((goOn = resolve), onPause({ finish })));
        }
      },
      { ...PATIENT, signal: testEnd, ...options },
    );
    running.catch(reject);
  });
}

function adding(...names: readonly string[]): readonly Step[] {
  return names.map((name) => [name, ADD]);
}

async function errorsOf(runs: readonly Paused[], ...others: readonly Promise<string>[]): Promise<readonly string[]> {
  return (await Promise.all([...runs.map(({ finish }) => finish()), ...others])).filter(Boolean);
}

function assertOneVictim(errors: readonly string[], pattern = FOUND): void {
  assert.equal(errors.length, 1, errors.join("\n"));
  assert.match(errors[0]!, pattern);
}

/** Starts a migration, and resolves once that waits for its table. */
async function migrate(name: string): Promise<{ readonly ended: Promise<string> }> {
  const ended = outside(name, `ALTER TABLE items ADD COLUMN c${Date.now()} int`).then(() => "", messageOf);
  const waiting =
    name === "m"
      ? "SELECT 1 FROM information_schema.processlist WHERE state LIKE '%metadata lock'"
      : "SELECT FROM pg_locks WHERE NOT granted";
  await until("the migration waits", async () => (await outside(name, waiting)).length > 0);
  return { ended };
}

beforeEach(async (t) => {
  testEnd = t.signal;
  for (const name of Object.keys(addresses)) {
    await outside(name, "DELETE FROM items");
    await outside(name, "INSERT INTO items (id, amount) VALUES (1, 0)");
  }
});

for (const cycle of [
  ["a", "m"],
  ["a", "b"],
  ["a", "m", "b"],
]) {
  test(`a deadlock across ${cycle.join(", ")} rejects one run`, BOUNDED, async (t) => {
    const runs = cycle.map((name, i) => begin(openClient(t), adding(name, cycle[(i + 1) % cycle.length]!)));
    const paused = await Promise.all(runs);
    const startMs = performance.now();
    assertOneVictim(await errorsOf(paused));
    t.diagnostic(`all runs have ended after ${Math.round(performance.now() - startMs)} ms`);
  });
}

for (const [first, second] of [
  ["a", "m"],
  ["m", "a"],
] as const) {
  test(`the run in the wrong order is the only victim, although others queue in ${first}`, BOUNDED, async (t) => {
    const client = openClient(t);
    const [head, wrong] = [
      await begin(client, adding(first, second)),
      await begin(openClient(t), adding(second, first)),
    ];
    const queue = Array.from({ length: 9 }, () =>
      begin(client, adding(first, second)).then(({ finish }) => finish(), messageOf),
    );
    await setTimeout(WATCHED_MS / 5);
    const wronged = wrong.finish();
    assert.deepEqual(await errorsOf([head], ...queue), []);
    assert.match(await wronged, FOUND);
  });

  test(`runs that queue for a busy row in ${second} are not rejected`, BOUNDED, async (t) => {
    const holder = await begin(openClient(t), adding(second));
    const head = await begin(openClient(t), adding(first, second));
    const queue = Array.from({ length: 3 }, () =>
      begin(openClient(t), adding(first, second)).then(({ finish }) => finish(), messageOf),
    );
    assert.deepEqual(await errorsOf([head], ...queue, setTimeout(WATCHED_MS).then(holder.finish)), []);
  });

  test(`a deadlock through a migration in ${second} rejects one run`, BOUNDED, async (t) => {
    const order = await begin(openClient(t), adding(first, second));
    const reader = await begin(openClient(t), [[second, READ], ...adding(first)]);
    const { ended } = await migrate(second);
    assertOneVictim(await errorsOf([order, reader], ended), /deadlock/i);
  });

  test(`runs that only wait for a migration in ${second} are not rejected`, BOUNDED, async (t) => {
    const holder = await begin(openClient(t), [[second, READ]]);
    const order = await begin(openClient(t), adding(first, second));
    const behind = await begin(openClient(t), [[second, "SELECT 1"], ...adding(first)]);
    const { ended } = await migrate(second);
    assert.deepEqual(await errorsOf([order, behind], ended, setTimeout(WATCHED_MS).then(holder.finish)), []);
  });
}

test("a deadlock through a shared lock in MariaDB is found", BOUNDED, async (t) => {
  const reader = await begin(openClient(t), [["m", `${READ} LOCK IN SHARE MODE`], ...adding("a")]);
  assertOneVictim(await errorsOf([reader, await begin(openClient(t), adding("a", "m"))]));
});

test("a deadlock with a run that has `retry` is found, and rejects at most the other run", BOUNDED, async (t) => {
  for (const retry of [true, false]) {
    const one = await begin(openClient(t), adding("a", "m"), { retry });
    const other = await begin(openClient(t), adding("m", "a"), { retry: !retry });
    const errors = await Promise.all([one.finish(), other.finish()]);
    assert.equal(errors[retry ? 0 : 1], "");
  }
});

test("a deadlock is found behind PgBouncer", BOUNDED, async (t) => {
  const bouncer = new PgBouncer(SERVERS.postgres);
  await bouncer.start(5);
  const a = withPassword(urlOf("postgres", "a", bouncer.url), SERVERS.postgres.password);
  const client = openClient(t, { a, m: addresses.m });
  t.after(() => bouncer.remove());
  assertOneVictim(await errorsOf([await begin(client, adding("a", "m")), await begin(client, adding("m", "a"))]));
});

test(
  "the grants of `quorate schema` suffice, and without PROCESS a deadlock ends at the time limit",
  BOUNDED,
  async (t) => {
    const m = Object.assign(new URL(addresses.m), { username: "clerk" }).href;
    const setUp = [`CREATE USER clerk IDENTIFIED BY '${SERVERS.mariadb.password}'`, "GRANT ALL ON m.* TO clerk"];
    for (const text of [...setUp, ...schemaStatements(m, "clerk")]) await outside("m", text);
    const deadlock = async (lines: object[], options?: TransactionRunOptions) => {
      const client = openClient(t, { a: addresses.a, m }, lines);
      const runs = [await begin(client, adding("a", "m")), await begin(client, adding("m", "a"), options)];
      lines.length = 0;
      return errorsOf(runs);
    };
    const lines: object[] = [];
    assertOneVictim(await deadlock(lines));
    assert.deepEqual(lines, []);

    await outside("m", "REVOKE PROCESS ON *.* FROM clerk");
    assertOneVictim(await deadlock(lines, { timeoutMs: 4000 }), /time limit at a: .*one order/);
    assert.deepEqual(lines, [{ participant: "m" }]);
  },
);

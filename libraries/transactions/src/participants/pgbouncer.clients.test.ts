/**
 * The ORM's pool goes through PgBouncer. Our own statements must not queue there behind the runs that wait for them.
 */

import assert from "node:assert/strict";
import { after, before, beforeEach, test, type TestContext } from "node:test";

import { messageOf } from "@quorate/kernel";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { until } from "@quorate/testkit/wait";
import pg from "pg";

import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { addresses, administer, created, SERVERS, urlOf } from "./databases.fixture.ts";
import { withPassword } from "./participant.ts";

/** The runs' time limit exceeds the tests' own, so a test passes only if no run has to time out. */
const PATIENT = { timeoutMs: 600_000 };
const BOUNDED = { timeout: 60_000 };
const POOL_SIZE = 3;
const ADD = "UPDATE items SET amount = amount + 1 WHERE id = 1";

const bouncer = new PgBouncer(SERVERS.postgres);
const through = (pool: string) => withPassword(urlOf("postgres", pool, bouncer.url), SERVERS.postgres.password);
/** The two addresses that the guide allows as the `url` of a database whose ORM uses the pool `a`. */
const SAFE = { "a direct url": addresses.a, "a pool of its own": through("a_quorate") };

before(async () => {
  await created;
  const { hostname, port } = new URL(SERVERS.postgres.url);
  await bouncer.start(POOL_SIZE, ["[databases]", `a_quorate = host=${hostname} port=${port} dbname=a`]);
});
after(() => bouncer.remove());
beforeEach(async () => {
  for (const text of ["DELETE FROM items", "INSERT INTO items VALUES (1, 0)"]) {
    await Promise.all([administer("postgres", "a", text), administer("mariadb", "m", text)]);
  }
});

function openClient(t: TestContext, url: string, ormUrl = through("a")) {
  const warnings: string[] = [];
  const logger = { ...collecting([]), warn: (_: unknown, text = "") => void warnings.push(text) };
  const client = new PooledClient({ a: url, m: addresses.m }, { logger }, { a: ormUrl });
  t.after(() => client.close());
  const add = () =>
    client.run((tx) => query(tx, "a", ADD).then(() => query(tx, "m", ADD)), { ...PATIENT, signal: t.signal });
  return { client, warnings, add };
}

function untilWaiting(count: number): Promise<unknown> {
  const waiting = "SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
  return until("the pool is full", async () => (await administer("postgres", "a", waiting)).length === count);
}

test("a url that shares the ORM's pool gets one warning with the remedy, and no other setup does", async (t) => {
  const warningsWith = async (url: string, ormUrl?: string) => {
    const { warnings, add } = openClient(t, url, ormUrl);
    await Promise.all([add(), add(), add()]);
    return warnings;
  };
  assert.match((await warningsWith(through("a"))).join("\n"), /^a: .*same pooler.*direct address.*$/);
  for (const url of Object.values(SAFE)) assert.deepEqual(await warningsWith(url), []);
  assert.deepEqual(await warningsWith(addresses.a, addresses.a), []);
});

for (const [title, url] of Object.entries(SAFE)) {
  test(`with ${title}, recovery ends a branch while the runs that wait for it fill PgBouncer`, BOUNDED, async (t) => {
    const { client, add } = openClient(t, url);
    const id = await client.run(async (tx) => tx.id);
    const crashed = new pg.Client(addresses.a);
    await crashed.connect();
    await crashed.query(`BEGIN; ${ADD}`);
    const runs = Array.from({ length: 2 * POOL_SIZE }, add);
    await untilWaiting(POOL_SIZE);
    await crashed.query(`PREPARE TRANSACTION '${id}.m.a'`);
    await Promise.all([crashed.end(), ...runs]);
    assert.deepEqual(await administer("postgres", "a", "SELECT amount FROM items"), [{ amount: runs.length }]);
  });

  test(`with ${title}, a deadlock is found while runs fill PgBouncer`, BOUNDED, async (t) => {
    const { client, add } = openClient(t, url);
    let others: Promise<unknown>[] = [];
    const reversed = client.run(
      async (tx) => {
        await query(tx, "m", ADD);
        others = Array.from({ length: 2 * POOL_SIZE }, () => add().then(() => "", messageOf));
        // This run has one of the pool's connections, and the run that has locked the row in `a` has another.
        await untilWaiting(POOL_SIZE - 2);
        await query(tx, "a", ADD);
      },
      { ...PATIENT, signal: t.signal },
    );
    const errors = [await reversed.then(() => "", messageOf), ...(await Promise.all(others))].filter(Boolean);
    assert.ok(errors.length > 0);
    for (const error of errors) assert.match(String(error), /deadlock across databases/);
  });
}

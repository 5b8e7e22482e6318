import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { until } from "@quorate/testkit/wait";

import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { addresses, administer, SERVERS } from "./databases.fixture.ts";
import { startProxy } from "./proxy.fixture.ts";

/** After this outage, a backoff that kept doubling would wait for another 13 s. */
const AWAY_MS = 17_000;

test("a branch's locks are free within seconds of its database's return from a long outage", async (t) => {
  const proxy = await startProxy(t, addresses.m);
  const client = new PooledClient({ m: proxy.url, a: addresses.a }, { logger: collecting([]) });
  t.after(() => client.close());
  proxy.loseRequest("XA COMMIT");
  const running = client.run(async (tx) => {
    for (const name of ["m", "a"]) await query(tx, name, "INSERT INTO items VALUES (1, 0)");
  });
  await until("a has committed", async () => (await administer("postgres", "a", "SELECT FROM items")).length === 1);
  assert.equal((await administer("mariadb", "m", "XA RECOVER")).length, 1);
  await SERVERS.mariadb.kill();
  await Promise.all([running, setTimeout(AWAY_MS)]);

  await SERVERS.mariadb.start();
  const backMs = performance.now();
  assert.equal((await administer("mariadb", "m", "SELECT id FROM items FOR UPDATE")).length, 1);
  const lockedMs = Math.round(performance.now() - backMs);
  t.diagnostic(`the row was locked for ${lockedMs} ms`);
  assert.ok(lockedMs < 8000);
});

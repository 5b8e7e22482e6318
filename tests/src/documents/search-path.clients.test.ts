/** Checks against a real PostgreSQL that a pool's `connect` listeners cannot choose a search path unnoticed. */

import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import pg from "pg";
import { connect } from "quorate";

const REFUSAL = { code: "refused", message: /search_path to staging/ };
const postgres = new PostgresServer();
let database: string;

before(async () => {
  await postgres.start(["fsync=off"]);
  database = await postgres.addDatabase("shop");
});
after(() => postgres.remove());

/** Returns a pool with one connection, and this `connect` listener. */
function poolWith(t: TestContext, listener: (client: pg.PoolClient) => unknown): pg.Pool {
  const pool = new pg.Pool({ connectionString: database, max: 1 }).on("connect", listener);
  atEnd(t, () => pool.end());
  return pool;
}

test("a search path is refused if a listener sets it after another statement", async (t) => {
  const pool = poolWith(t, async (client) => {
    await client.query("SET timezone = 'UTC'");
    await client.query("SET search_path = staging");
  });
  await using q = connect(pool);
  await assert.rejects(q.get("environment"), REFUSAL);
});

test("while a pool is full, the first call is refused for a listener's search path, but for nothing else", async (t) => {
  for (const path of ["staging", "public"]) {
    const pool = poolWith(t, (client) => void client.query(`SET search_path = ${path}`));
    const busy = await pool.connect();
    atEnd(t, () => busy.release());
    await using q = connect(pool);
    if (path === "staging") await assert.rejects(q.put("environment", "staging"), REFUSAL);
    else assert.equal(await q.get("environment"), undefined);
  }
});

test("a listener that never ends does not keep the client from connecting", async (t) => {
  await using q = connect(poolWith(t, () => new Promise(() => {})));
  assert.equal(await q.get("environment"), undefined);
});

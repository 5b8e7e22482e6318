/** Tests that the application's data stays out of the statements' text, which tracers and the server's log record. */

import assert from "node:assert/strict";
import { test } from "node:test";

import pg from "pg";

import { hold, session, sharedPostgres } from "./postgres.fixture.ts";
import { hexOf } from "./store.ts";

const start = sharedPostgres();
const SECRET = "a-session-token";

test("no statement has a key, a value or a lock's name in its text, even if the server cancels it", async (t) => {
  const { address, client, sql } = await start(t);
  const parse = t.mock.method(pg.Connection.prototype, "parse");
  const query = t.mock.method(pg.Connection.prototype, "query");
  const q = client();
  const lock = await hold(t, q, SECRET, { value: SECRET });
  const changes = await q.watch(SECRET);
  await lock.txn(async (tx) => tx.put(SECRET, (await tx.get(SECRET)) ?? SECRET));
  await Promise.all([changes.next(), q.locks(SECRET), q.breakLock(`${SECRET}2`), q.delete({ prefix: `${SECRET}2` })]);

  // A trigger makes the write too slow for a client that has a lock to renew.
  await sql(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(60); RETURN NEW; END';
    CREATE TRIGGER slow BEFORE INSERT ON quorate_client.keys FOR EACH ROW EXECUTE FUNCTION public.slow()`);
  await assert.rejects(q.put(SECRET, SECRET, { timeoutMs: 900 }), { code: "unavailable" });
  const { rows } = await (await session(t, address)).query("SELECT query FROM pg_stat_activity");

  const texts = JSON.stringify([rows, [...parse.mock.calls, ...query.mock.calls].map((call) => call.arguments[0])]);
  assert.match(texts, /'commit', \$1/);
  assert.match(texts, /statement_timeout/);
  for (const secret of [SECRET, hexOf(SECRET)]) assert.ok(!texts.includes(secret));
});

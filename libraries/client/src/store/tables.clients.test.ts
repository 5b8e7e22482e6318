/** How the client's tables are created, granted and kept small. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { partStatements } from "@quorate/postgres";
import { until } from "@quorate/testkit/wait";

import { connect } from "../index.ts";
import { CLIENT_TABLES } from "./postgres-tables.ts";
import { fence, hold, session, sharedPostgres } from "./postgres.fixture.ts";

const start = sharedPostgres();
const migration = (role?: string): string => partStatements([CLIENT_TABLES], "client", "postgres://db", role).join(";");

test("twenty instances can start at once on an empty database", async (t) => {
  const { client } = await start(t);
  const calls = Array.from({ length: 20 }, (_, n) => {
    const q = client({ timeoutMs: 60_000 });
    return n % 2 === 0 ? q.put(`k${n}`, "") : q.lock("job", (lock) => lock.put(`k${n}`, ""));
  });
  assert.equal(new Set(await Promise.all(calls)).size, 20);
});

test("a second role is told how to get its privileges, and the migration can be repeated while locks are in use", async (t) => {
  const { address, sql } = await start(t);
  await sql(
    "CREATE ROLE worker LOGIN PASSWORD 'secret'; ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
  );
  const own = address.replace("app:", "worker:");
  await using q = connect(own);
  const refused = {
    code: "refused",
    message: /run quorate schema client postgres:\/\/ADMIN@\S+\/test\d+ --grant worker --apply/,
  };
  await assert.rejects(q.get("a"), refused);
  await sql(migration());
  await assert.rejects(
    q.lock("job", () => {}),
    refused,
  );
  await sql(migration("worker"));
  await q.lock("job", async (lock) => {
    const db = await session(t, own);
    await db.query("BEGIN; LOCK quorate_client.leases, quorate_client.keys IN ROW EXCLUSIVE MODE");
    await fence(db, lock);
    await sql(`SET lock_timeout = '5s'; ${migration("worker")}`);
    await lock.put("a", "1");
  });
});

test("a server that hides its timeline needs no option, and each restart then counts as a failover", async (t) => {
  const { address, client, sql } = await start(t);
  await sql("REVOKE EXECUTE ON FUNCTION pg_walfile_name FROM PUBLIC");
  await client().lock("job", (lock) => lock.put("a", "1"));
  // To the functions, another start time is a restart.
  await sql("UPDATE quorate_client.server SET started = '2020-01-01', written_by = pg_current_xact_id()::xid");
  await using q = connect(address);
  assert.equal(await q.get("a"), "1");
  const db = await session(t, address);
  const { rows } = await db.query("SELECT timeline, failed_over IS NOT NULL AS waits FROM quorate_client.server");
  assert.deepEqual(rows, [{ timeline: null, waits: true }]);
  await using told = connect(`${address}?use_timeline=false`);
  assert.equal(await told.get("a"), "1");
});

test("a running client goes on after its tables were replaced or emptied", async (t) => {
  const { client, sql } = await start(t);
  const q = client();
  const flags = await q.live("flags/");
  const truncate = "SET search_path = quorate_client; TRUNCATE server, head, gaps, keys, changes, leases";
  for (const statement of [`DROP SCHEMA quorate_client CASCADE; ${migration("app")}`, truncate]) {
    const lock = await hold(t, q, "job");
    const after = await q.put("flags/a", "on");
    await until(() => flags.has("a"));
    // The statement can be the victim of a deadlock with the client's.
    await until(() => sql(statement).then(() => true));
    await until(() => flags.size === 0 && lock.signal.aborted);
    await assert.rejects(q.watch("a", { after }), { code: "compacted" });
    assert.ok(await q.lock("job", ({ token }) => token > lock.token));
  }
});

for (const steps of [["--single-transaction"], ["--section=pre-data", "--section=data", "--section=post-data"]]) {
  test(`a running client reports missing tables, leaves them to pg_restore ${steps.join(", ")}, and recovers`, async (t) => {
    const { client, name, server } = await start(t);
    const q = client();
    const flags = await q.live("flags/");
    await q.put("flags/a", "dumped");
    server.run("pg_dump", "--format=custom", "--file=dump", name);
    await q.put("flags/a", "later");
    await until(() => flags.get("a") === "later");
    await server.sql(`DROP DATABASE ${name} WITH (FORCE)`);
    await server.addDatabase(name);
    for (const step of steps) {
      const message = step === steps[0] ? /tables have disappeared/ : /restore .* has not finished/;
      await assert.rejects(
        q.lock("job", () => {}, { timeoutMs: 3000 }),
        { code: "unavailable", message },
      );
      server.run("pg_restore", `--dbname=${name}`, step, "dump");
    }
    await until(() => flags.get("a") === "dumped");
    await q.lock("job", (lock) => lock.put("a", "1"), { ttlMs: 3000 });
  });
}

test("an instance that starts during a restore under another name does not disturb it", async (t) => {
  const { client, name, server } = await start(t);
  await client().put("a", "dumped");
  server.run("pg_dump", "--format=custom", "--file=dump", name);
  await server.sql(`DROP DATABASE ${name} WITH (FORCE)`);
  await server.addDatabase("restored");
  const q = client();
  await assert.rejects(q.get("a"), { code: "refused", message: /does not exist/ });
  server.run("pg_restore", "--single-transaction", "--dbname=restored", "dump");
  await server.sql(`ALTER DATABASE restored RENAME TO ${name}`);
  assert.equal(await q.get("a"), "dumped");
});

test("the tables stay bounded under steady work, and a quiet watch outlasts the history", async (t) => {
  const { client, sql } = await start(t);
  const q = client();
  const first = await q.put("busy", "");
  const quiet = (await q.watch("quiet")).next();
  const busy = await q.live("busy");
  const count = async (table: string) => Number(await sql(`SELECT count(*) FROM quorate_client.${table}`));
  for (let round = 0; round < 4; round++) {
    const dead = client();
    await hold(t, dead, `abandoned-${round}`);
    await dead.close({ timeoutMs: 0 });
    await sql(`UPDATE quorate_client.changes SET at = at - interval '6 minutes';
      UPDATE quorate_client.leases SET expires = expires - interval '6 minutes'`);
    for (let n = 0; n < 30; n++) await q.lock(`order-${round}-${n}`, (lock) => lock.put("busy", `${round} ${n}`));
    await (await q.lease()).close();
    await until(() => busy.get("") === `${round} 29`);
  }
  assert.deepEqual([await count("changes"), await count("gaps")], [60, 0]);
  assert.ok((await count("leases")) <= 1);
  await assert.rejects(q.watch("busy", { after: first }), { code: "compacted" });
  await q.put("quiet", "now");
  assert.equal((await quiet).value.value, "now");
});

test("a list of several pages shows one revision, while its keys keep changing", async (t) => {
  const { client } = await start(t);
  const [q, writer] = [client(), client()];
  for (let n = 0; n < 6; n++) await q.put(`m${n}`, "x".repeat(600_000));
  const write = (n: number) => writer.txn((tx) => (tx.put("a", String(n)), tx.put("z", String(n))));
  await write(0);
  const done = new AbortController();
  const keepWriting = async (): Promise<void> => {
    for (let n = 1; !done.signal.aborted; n++) await write(n);
  };
  const [entries] = await Promise.all([q.list({ prefix: "" }).finally(() => done.abort()), keepWriting()]);
  assert.deepEqual([entries.length, entries[0]!.value], [8, entries[7]!.value]);
});

test("the tables work in a database with another encoding, whose tables are all published", async (t) => {
  const { address, name, server } = await start(t);
  await server.sql("CREATE DATABASE latin OWNER app ENCODING LATIN1 TEMPLATE template0");
  await server.sql("CREATE PUBLICATION everything FOR ALL TABLES", "latin");
  await using q = connect(address.replace(name, "latin"));
  await q.lock("🔒", (lock) => lock.put("🔑", "🙂"));
  assert.equal(await q.get("🔑"), "🙂");
});

/** Documents whose log is in a real PostgreSQL. They log in as an ordinary role that owns its database. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, test, type TestContext } from "node:test";

import { DOCUMENT_TABLES } from "@quorate/documents/tables";
import { partStatements } from "@quorate/postgres";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { TcpProxy } from "@quorate/testkit/proxy";
import { until } from "@quorate/testkit/wait";
import pg from "pg";
import { connect } from "quorate";
import { Documents, type Hooks, postgresHooks } from "quorate/node";
import { schemaStatements } from "quorate/schema";
import * as Y from "yjs";

import { blocksOf } from "../package/documented-code.ts";
import { runBlock } from "../package/run-block.ts";
import { type Instance, keyFlags, startInstance, tokenOf } from "./instance.fixture.ts";
import { testOneLog } from "./one-log.fixture.ts";

/** Killing a process loses no unsynced writes, and syncing all files after a crash takes long. */
const QUICK = ["fsync=off"];
const postgres = new PostgresServer();
const pooler = new PgBouncer(postgres);
let databases = 0;

before(async () => {
  await postgres.start(QUICK);
  await pooler.start(2, ["server_login_retry = 0"]);
});
after(() => Promise.all([pooler.remove(), postgres.remove()]));

async function newDatabase() {
  const name = `test${++databases}`;
  const database = await postgres.addDatabase(name);
  const sql = (text: string) => postgres.sql(`SET search_path = quorate_documents, public; ${text}`, name);
  const through = (host: string): string => database.replace(new URL(database).host, host);
  /**
   * Waits until snapshots have replaced all entries. It skips the time for which entries are kept for slow instances.
   */
  const compacted = () =>
    until(
      "the log is empty",
      async () => (await sql("UPDATE head SET marked = '2000-01-01'; SELECT count(*) FROM log")) === "0",
      60_000,
    );
  const behindProxy = async (t: TestContext) => {
    const proxy = await TcpProxy.open({ host: new URL(database).hostname, port: 5432 });
    atEnd(t, () => proxy.close());
    return { proxy, ...(await startInstance(t, { database: through(proxy.address) })) };
  };
  return { name, database, pooled: through(new URL(pooler.url).host), sql, through, compacted, behindProxy };
}

/** Returns a text that is long enough to get a snapshot at once. */
const longText = (): string => randomBytes(40_000).toString("hex");

testOneLog("PostgreSQL", async () => {
  const { database } = await newDatabase();
  return [{ database }, { database: new pg.Pool({ connectionString: database }) }];
});

testOneLog("PgBouncer", async () => {
  const { pooled: database } = await newDatabase();
  return [{ database }, { database }];
});

/** Returns the code blocks below a heading of the guide `documents-PAGE.md`. */
function guide(page: string, heading: string): readonly string[] {
  const blocks = blocksOf(`docs/guides/documents-${page}.md`);
  return blocks.filter((each) => each.heading === heading && each.language !== "given").map(({ code }) => code);
}

/** Creates a database with the guide's table, in which the document "notes" has the text "legacy". */
async function legacyDatabase(t: TestContext) {
  const [made, doc] = [await newDatabase(), new Y.Doc()];
  const pool = new pg.Pool({ connectionString: made.database });
  atEnd(t, () => pool.end());
  doc.getText("text").insert(0, "legacy");
  await pool.query(guide("database", "Import from and export to your own table")[0]!);
  await pool.query("INSERT INTO documents VALUES ('notes', $1)", [Y.encodeStateAsUpdate(doc)]);
  return { ...made, pool };
}

test("the guide's own hooks export existing and new rows, so that an empty log imports the edits", async (t) => {
  const [{ database, pool, sql, compacted }, text] = [await legacyDatabase(t), longText()];
  const [migration, saving] = guide("hooks", "Save changes");
  await pool.query(`ALTER TABLE documents RENAME TO pages; ${migration}`);
  // The guide shows each hook in a call of its own. Collect both, to start one instance with them.
  const shown: Hooks = {};
  for (const code of [guide("hooks", "Give a document its first content")[0]!, saving!])
    await runBlock(code, {
      pool,
      authenticate: undefined,
      Documents: { start: (options: Hooks) => Object.assign(shown, options) },
    });
  const options = { ...shown, dataDir: undefined, database };
  const { content, documents } = await startInstance(t, options);
  assert.equal(await content.text("notes"), "legacy");
  const [check] = guide("database", "Check that everything is exported");
  assert.equal(await sql(check!), "notes");
  for (const name of ["notes", "new"]) await documents.replace(name, { text });
  await documents.close();
  await sql("DROP SCHEMA quorate_documents CASCADE");
  const next = await startInstance(t, options);
  for (const name of ["notes", "new"]) assert.ok((await next.content.text(name)) === text, name);
  await compacted();
  assert.equal(await sql(check!), undefined);
});

test("the guide's change hook, added later, empties the row of a deleted document but brings no row back", async (t) => {
  const { database, pool, sql } = await legacyDatabase(t);
  const [migration, saving] = guide("hooks", "Save changes");
  await pool.query(`ALTER TABLE documents RENAME TO pages; ${migration}`);
  const first = await startInstance(t, { database });
  for (const name of ["kept", "notes", "rowless"]) await first.content.write(name, { text: "secret" });
  for (const name of ["notes", "rowless"]) await first.documents.delete(name);
  await first.documents.close();
  await sql("UPDATE hooks SET allowed = 'change'");
  const exported = new Set<string>();
  const start = (shown: Hooks) =>
    startInstance(t, {
      database,
      async change(change) {
        await shown.change!(change);
        exported.add(change.document);
      },
    });
  await runBlock(saving!, { pool, authenticate: undefined, Documents: { start } });
  await until(() => exported.size === 3);
  const { rows } = await pool.query(
    "SELECT name, encode(data, 'escape') ~ 'secret|legacy' AS filled FROM pages ORDER BY name",
  );
  assert.deepEqual(rows, [
    { name: "kept", filled: true },
    { name: "notes", filled: false },
  ]);
});

test("instances go on while the tables are upgraded for the next release, and its rollback can start", async (t) => {
  const { database, sql } = await newDatabase();
  const [a, b] = [await startInstance(t, { database }), await startInstance(t, { database })];
  const [ann, bob] = [await a.open("page"), await b.open("page")];
  const next = { ...DOCUMENT_TABLES, version: DOCUMENT_TABLES.version + 1 };
  const typing = (async () => {
    for (let i = 0; i < 30; i++) await ann.type("x");
  })();
  await until(() => bob.text.length > 0);
  await sql(partStatements([next], "documents", database).join(";"));
  await typing;
  await (await (await startInstance(t, { database })).open("page")).type("!");
  await bob.shows(`${"x".repeat(30)}!`);
  assert.deepEqual([await sql("SELECT quorate_documents.version()"), a.warnings, b.warnings], [next.version, [], []]);
});

test("the guide's deletion in a script leaves no row, even if the row went first or never had content", async (t) => {
  const { database, pool, sql } = await legacyDatabase(t);
  const options = { database, ...postgresHooks(pool) };
  const [app, { documents }] = [await startInstance(t, options), await startInstance(t, options)];
  await sql("INSERT INTO documents VALUES ('untouched', NULL)");
  await app.documents.replace("cascaded", { text: "secret" });
  await sql("DELETE FROM documents WHERE name = 'cascaded'");
  await documents.delete("cascaded");
  for (const name of ["notes", "untouched"])
    await runBlock(guide("database", "Delete a document")[0]!.replaceAll("notes", name), { documents, pool });
  assert.deepEqual([await app.documents.undelivered(), await sql("SELECT name FROM documents")], [[], undefined]);
});

test("a move to a disk and back keeps documents, schemas, deletions and revocations", async (t) => {
  const { database, pool, sql, compacted } = await legacyDatabase(t);
  const [hooks, dataDir] = [{ ...postgresHooks(pool), flags: keyFlags(t) }, temporaryDirectory(t)];
  const first = await startInstance(t, { database, ...hooks });
  const away = await first.open("deleted", { token: tokenOf("ann") });
  await away.type("secret");
  away.close();
  await first.documents.delete("deleted");
  await sql("DELETE FROM documents WHERE name = 'deleted'");
  await compacted();
  await first.content.write("notes", { text: "edited" }, { schema: 2 });
  await first.documents.revoke("eve");
  await first.documents.close();

  const check = async ({ content, open }: Instance): Promise<void> => {
    assert.deepEqual([await content.text("notes"), await content.text("deleted")], ["edited", undefined]);
    await assert.rejects(content.write("notes", {}, { schema: 1 }), /schema 2/);
    await assert.rejects(open("deleted", { token: tokenOf("ann") }), /document-deleted/);
    await assert.rejects(open("notes", { token: tokenOf("eve") }), /revoked/);
  };
  const script = guide("database", "Move between PostgreSQL and disks")[0]!.replace('"data"', JSON.stringify(dataDir));
  // A move may be repeated.
  for (const _ of [1, 2]) await runBlock(script, { Documents, pool, postgresHooks, authenticate: () => undefined });
  const onDisk = await startInstance(t, { dataDir, ...hooks });
  await check(onDisk);

  await onDisk.documents.replace("changed", { text: "deleted on the disk" });
  const former = await startInstance(t, { database, ...hooks });
  await former.content.text("changed");
  await onDisk.documents.delete("changed");
  await assert.rejects(onDisk.documents.moveTo(former.documents), /another history of changed.*DROP SCHEMA/);
  await former.documents.close();

  await sql("DROP SCHEMA quorate_documents CASCADE; TRUNCATE public.documents");
  const back = await startInstance(t, { database, ...hooks });
  await onDisk.documents.moveTo(back.documents);
  await check(back);
  await back.content.write("deleted", { text: "new" });
  await (await back.open("deleted", { doc: away.doc, token: tokenOf("ann") })).shows("new");
  assert.equal(await back.content.text("deleted"), "new");
});

test("a connection that chooses its own search path is refused, for keys and for documents", async (t) => {
  const { database, sql } = await legacyDatabase(t);
  await sql("CREATE SCHEMA staging AUTHORIZATION app");
  await using production = connect(database);
  await production.put("environment", "production");
  const poolWith = (options: object): pg.Pool => {
    const pool = new pg.Pool({ connectionString: database, ...options });
    atEnd(t, () => pool.end());
    return pool;
  };
  const withOptions = (options: string): string => `${database}?options=${encodeURIComponent(options)}`;
  const refusal = { code: "refused", message: /search_path to (staging|missing).*a database of its own.*without/ };
  for (const address of [
    withOptions("-c search_path=staging"),
    withOptions("--search-path=missing"),
    withOptions("-c search_path=missing,public"),
    poolWith({}).on("connect", (client) => void client.query("SET search_path = staging")),
    poolWith({ options: "-c search_path=staging,public" }),
    poolWith({ onConnect: (client: pg.Client) => client.query("SET search_path = staging") }),
  ]) {
    await using staging = connect(address);
    await assert.rejects(staging.get("environment"), refusal);
    await assert.rejects(Documents.start({ database: address, authenticate: () => undefined }), refusal);
  }

  // A default of the role or the database is the same for all who log in as that role.
  await sql(`ALTER ROLE app IN DATABASE ${new URL(database).pathname.slice(1)} SET search_path = staging`);
  for (const address of [
    database,
    withOptions("-c work_mem=8MB"),
    withOptions("-c search_path=public,staging"),
    withOptions('-c search_path="$user",public'),
    poolWith({}).on("connect", (client) => void client.query("SET work_mem = '8MB'")),
  ]) {
    await using q = connect(address);
    assert.equal(await q.get("environment"), "production");
  }
});

test("no statement's text has a document's name, content, user or context", async (t) => {
  const { database, compacted } = await legacyDatabase(t);
  const name = new URL(database).pathname.slice(1);
  // This logs what tracing records: each statement's text, but not its parameters.
  await postgres.sql(
    `ALTER DATABASE ${name} SET log_statement = 'all'; ALTER DATABASE ${name} SET log_parameter_max_length = 0`,
  );
  const logged = new pg.Pool({ connectionString: database });
  atEnd(t, () => logged.end());
  const { documents } = await startInstance(t, { database, ...postgresHooks(logged) });
  const secret = "confidential".repeat(3);
  await documents.content(secret, { secret }).write(secret, { text: secret });
  await documents.keep(secret, secret);
  await documents.revoke(secret);
  await documents.delete(secret);
  await compacted();
  const { log } = postgres;
  for (const statement of ["exchange(", 'INSERT INTO "documents"']) assert.ok(log.includes(statement), statement);
  // Base64 has three forms of a text, depending on its offset.
  const encoded = [0, 1, 2].map((offset) => Buffer.from(secret.slice(offset, offset + 12)).toBase64());
  for (const form of [secret, Buffer.from(secret).toHex(), ...encoded]) assert.ok(!log.includes(form), form);
});

test("the guide's statements retire a hook beside a running instance, and allow a rollback in between", async (t) => {
  const { database, pool } = await legacyDatabase(t);
  const [{ load, change }, [allow, finish]] = [postgresHooks(pool), guide("hooks", "Add or retire a hook")];
  const editor = await (await startInstance(t, { database, load, change })).open("notes");
  await assert.rejects(startInstance(t, { database, change }), ({ message }: Error) =>
    message.includes(allow!.split(";")[0]!),
  );
  await pool.query(allow!);
  for (const hooks of [{ change }, { load, change }])
    assert.match((await startInstance(t, { database, ...hooks })).warnings.join(), /remove the old entry/);
  await pool.query(finish!);
  await assert.rejects(startInstance(t, { database, load, change }), /allows only "change"/);
  const { content, warnings } = await startInstance(t, { database, change });
  await editor.type("!");
  assert.deepEqual([await content.text("notes"), warnings], ["legacy!", []]);
});

test("of two first instances with different hooks, only one starts", async (t) => {
  const { database } = await newDatabase();
  const starts = await Promise.allSettled([
    startInstance(t, { database }),
    startInstance(t, { database, change() {} }),
  ]);
  assert.deepEqual(starts.map(({ status }) => status).toSorted(), ["fulfilled", "rejected"]);
});

test("snapshots replace the log, and a deleted document's content leaves the tables", async (t) => {
  const [{ database, sql, compacted }, text] = [await newDatabase(), longText()];
  const first = await startInstance(t, { database });
  await first.documents.content("ann").write("page", { text: "draft" }, { schema: 2 });
  await first.documents.keep("page", "first");
  first.documents.broadcast("page", "hello");
  await first.documents.replace("page", { text });
  await compacted();
  assert.equal(await sql("SELECT count(*) FROM messages"), "0");
  const { content, documents } = await startInstance(t, { database });
  const [version] = (await content.versions("page"))!;
  assert.deepEqual([version!.authors, await content.text("page", { version: version!.timeMs })], [["ann"], "draft"]);
  assert.ok((await content.text("page")) === text);
  await assert.rejects(content.write("page", { text: "old" }), /schema 2/);
  await documents.delete("page");
  await compacted();
  assert.ok(Number(await sql("SELECT length(state) FROM snapshots")) < 500);
});

test("a snapshot that hangs or fails stops neither edits nor other snapshots, and is stored once it can be", async (t) => {
  const { database, sql, compacted } = await newDatabase();
  const [a, b] = [await startInstance(t, { database }), await startInstance(t, { database })];
  const hinder = (how: string) =>
    sql(`CREATE OR REPLACE FUNCTION hinder() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${how}; RETURN new; END $$`);
  const sleeping = "FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()";
  await hinder("PERFORM pg_sleep(600)");
  await sql(
    "CREATE TRIGGER hinder BEFORE INSERT ON snapshots FOR EACH ROW WHEN (new.name = 'stuck') EXECUTE FUNCTION hinder()",
  );
  await a.content.write("stuck", { text: longText() });
  await until(() => sql(`SELECT pid ${sleeping}`));
  for (const { content } of [a, b]) await content.write("other", { text: longText() });
  await hinder("RAISE 'no room'");
  await sql(`SELECT pg_cancel_backend(pid) ${sleeping}`);
  await until(() => sql("SELECT position FROM snapshots WHERE name = 'other'"));
  await until(() => a.warnings.join().includes("the snapshot of stuck"));
  await hinder("NULL");
  await compacted();
});

test("a snapshot that arrives late does not replace a newer one", async (t) => {
  const [{ database, compacted, behindProxy }, text] = [await newDatabase(), longText()];
  const { content, documents, proxy } = await behindProxy(t);
  await content.write("page", { text: "draft" });
  const delayed = proxy.delayRequest('"snapshots":[["');
  await documents.delete("page");
  const deliver = await delayed;
  await content.write("page", { text });
  await compacted();
  await deliver();
  const next = await startInstance(t, { database });
  assert.ok((await next.content.text("page")) === text);
});

test("a snapshot that arrives after the tables were replaced is refused", async (t) => {
  const { sql, behindProxy } = await newDatabase();
  const { content, documents, proxy } = await behindProxy(t);
  await content.write("page", { text: "draft" });
  const delayed = proxy.delayRequest('"snapshots":[["');
  await documents.delete("page");
  const deliver = await delayed;
  await documents.close();
  await sql("TRUNCATE head, log, snapshots, untrimmed");
  await deliver();
  assert.equal(await sql("SELECT count(*) FROM snapshots"), "0");
});

test("trimming keeps the entries after a snapshot, and a large document is read from both", async (t) => {
  const [{ database, sql }, text] = [await newDatabase(), randomBytes(3 << 20).toString("base64")];
  const { content } = await startInstance(t, { database });
  await content.write("page", { text });
  await until(() => sql("SELECT position FROM snapshots"));
  await content.write("page", { text, title: "later" });
  await sql("UPDATE head SET mark = position, marked = '2000-01-01'");
  await until(() => sql("SELECT true FROM head WHERE trimmed = position"));
  assert.equal(await sql("SELECT count(*) FROM log"), "1");
  const next = await startInstance(t, { database });
  assert.equal(await next.content.text("page", { root: "title" }), "later");
});

test("the text of a statement, which PostgreSQL logs if it fails, has no data, and the default isolation does not apply", async (t) => {
  const { name, database, sql } = await newDatabase();
  await sql(`ALTER DATABASE ${name} SET default_transaction_isolation = serializable`);
  const { content } = await startInstance(t, { database });
  await sql(
    "ALTER TABLE log ADD statement text DEFAULT current_query(), ADD level text DEFAULT current_setting('transaction_isolation')",
  );
  for (const text of ["one secret", "another"]) await content.write("page", { text });
  assert.equal(await sql("SELECT count(DISTINCT statement) || ' ' || max(level) FROM log"), "1 read committed");
});

test("an instance with the change hook takes over from an older one without, and delivers all that has changed", async (t) => {
  const { database, compacted, sql } = await newDatabase();
  const { content } = await startInstance(t, { database });
  await content.write("compacted", { text: longText() });
  await compacted();
  await Promise.all(Array.from({ length: 200 }, (_, at) => content.write(`page ${at}`, { text: "short" })));
  await sql("INSERT INTO hooks VALUES ('change')");
  const delivered = new Set<string>();
  await startInstance(t, { database, change: ({ document }) => delivered.add(document) });
  await until(() => delivered.size === 201);
});

test("an instance that was cut off loses its cursors and its lead, and catches up although the log was trimmed", async (t) => {
  const [{ database, compacted, behindProxy }, text] = [await newDatabase(), longText()];
  const [far, near] = [await behindProxy(t), await startInstance(t, { database })];
  const [ann, bob] = [await far.open("page"), await near.open("page")];
  ann.provider.setAwarenessField("cursor", 0);
  await until(() => bob.provider.awareness!.states.has(ann.doc.clientID));
  far.proxy.cut();
  await bob.type(text);
  await compacted();
  await until("the cursor has gone", () => !bob.provider.awareness!.states.has(ann.doc.clientID), 10_000);
  far.proxy.repair("late");
  await ann.shows(text);
});

test("an edit whose commit is not reported is not acknowledged, and is stored once", async (t) => {
  const { database, behindProxy } = await newDatabase();
  const [far, near] = [await behindProxy(t), await startInstance(t, { database })];
  const [ann, bob] = [await far.open("page"), await near.open("page")];
  const delayed = far.proxy.delayRequest('"commands":[["');
  ann.text.insert(0, "once");
  const deliver = await delayed;
  assert.ok(ann.provider.hasUnsyncedChanges);
  await bob.shows("once");
  await deliver();
  assert.equal(await near.content.text("page"), "once");
});

test("the database refuses a delayed edit that arrives after the user's access was revoked", async (t) => {
  const { database, behindProxy, sql } = await newDatabase();
  const [far, near] = [await behindProxy(t), await startInstance(t, { database })];
  const ann = await far.open("page");
  const delayed = far.proxy.delayRequest('"commands":[["');
  ann.text.insert(0, "late");
  const deliver = await delayed;
  ann.close();
  await near.documents.revoke({ document: "page" });
  await deliver();
  assert.equal(await sql("SELECT count(*) FROM log"), "0");
});

test("while the database is down, editors keep their edits, and the pool of the hooks does not end the process", async (t) => {
  const { database, pooled, sql } = await newDatabase();
  const pool = new pg.Pool({ connectionString: database });
  atEnd(t, () => pool.end());
  await pool.query("CREATE TABLE documents (name text PRIMARY KEY, data bytea, words text)");
  const hooks = postgresHooks(pool, { columns: { text: "words" } });
  const [a, b] = [
    await startInstance(t, { database, ...hooks }),
    await startInstance(t, { database: pooled, ...hooks }),
  ];
  const [ann, bob] = [await a.open("page"), await b.open("page")];
  await ann.type("before");
  await postgres.kill();
  ann.text.insert(6, " during");
  await assert.rejects(a.documents.keep("page", "x", { timeoutMs: 500 }), {
    code: "unavailable",
    outcome: "never",
    message: /database/,
  });
  assert.ok(ann.provider.hasUnsyncedChanges);
  await postgres.start(QUICK);
  await bob.shows("before during");
  await until(async () => (await sql("SELECT words FROM documents")) === "before during");
});

test("after a failover that has lost commits, the instances agree, and open editors bring their edits back", async (t) => {
  const primary = new PostgresServer();
  atEnd(t, () => primary.remove());
  await primary.start(QUICK);
  const [url, standby] = [await primary.addDatabase("app"), await primary.addStandby()];
  atEnd(t, () => standby.remove());
  const proxy = await TcpProxy.open({ host: new URL(standby.url).hostname, port: 5432 });
  atEnd(t, () => proxy.close());
  const start = (host: string) =>
    startInstance(t, { database: url.replace(/\/app$/, `,${host}/app`), load: () => ({ text: "Dear " }) });
  const [a, b] = [await start(new URL(standby.url).host), await start(proxy.address)];
  await a.content.write("closed", { text: "kept" });
  await standby.stop();
  await primary.configure("synchronous_standby_names", "");
  await b.content.write("closed", { text: "lost" });
  const editor = await b.open("open");
  await editor.type("Bob");
  proxy.cut();
  await primary.kill();
  await standby.start(QUICK);
  await standby.sql("SELECT pg_promote()");
  await until(async () => (await a.content.text("closed")) === "kept");
  // The new log grows beyond the other instance's position before that returns, so the position does not reveal the
  // loss.
  await Promise.all(Array.from({ length: 20 }, (_, at) => a.content.write(`page ${at}`, { text: "new" })));
  proxy.repair("late");
  assert.equal(await until(() => b.content.text("closed")), "kept");
  await until(async () => (await a.content.text("open")) === "Dear Bob");
  await editor.shows("Dear Bob");
});

test("a running instance does not disturb a restore, and then serves what the dump has", async (t) => {
  const { name, database, sql } = await newDatabase();
  const { content, documents } = await startInstance(t, { database });
  await content.write("page", { text: "dumped" });
  postgres.run("pg_dump", "-Fc", "-f", "dump", name);
  await content.write("page", { text: "later" });
  await until(() => sql("DROP SCHEMA quorate_documents CASCADE; SELECT true"));
  for (const section of ["pre-data", "data", "post-data"]) {
    await assert.rejects(documents.users("page", { timeoutMs: 500 }), { code: "unavailable" });
    postgres.run("pg_restore", "--exit-on-error", `--section=${section}`, "-d", name, "dump");
  }
  assert.equal(await until(() => content.text("page")), "dumped");
});

test("a damaged snapshot stops only its own document, which works again once its rows are removed", async (t) => {
  const { database, sql } = await newDatabase();
  const { content, warnings } = await startInstance(t, { database });
  await sql("INSERT INTO snapshots VALUES ('page', 0, false, 'garbage')");
  await Promise.all([
    assert.rejects(content.text("page"), { code: "unavailable" }),
    content.write("other", { text: "fine" }),
  ]);
  assert.match(warnings.join(), /page is damaged/);
  await sql("DELETE FROM snapshots WHERE name = 'page'");
  await content.write("page", { text: "new" });
});

test("a role without privileges is told the command, and then works even if it may open only one connection", async (t) => {
  const { database: own, sql } = await newDatabase();
  await sql("CREATE ROLE worker LOGIN PASSWORD 'secret' CONNECTION LIMIT 1");
  const database = own.replace("app:", "worker:");
  await assert.rejects(Documents.start({ database, authenticate: () => undefined }), {
    code: "refused",
    message: /quorate schema documents .* --grant worker/,
  });
  await assert.rejects(Documents.start({ database: own.replace("secret", "wrong"), authenticate: () => undefined }), {
    code: "refused",
  });
  for (const grant of ["worker", "app"]) await sql(schemaStatements("documents", own, { grant }).join(";"));
  const [limited, other] = [await startInstance(t, { database }), await startInstance(t, { database: own })];
  const editor = await limited.open("page");
  await other.content.write("page", { text: "polled" });
  await editor.shows("polled");
});

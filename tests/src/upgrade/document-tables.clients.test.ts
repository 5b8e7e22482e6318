/** Documents on the tables that each release has left in PostgreSQL, and beside the last release's instances. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { CURRENT, FIRST_RELEASE, LAST_RELEASE, testOnReleases } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";
import type { Documents } from "quorate/node";

import { startInstance } from "../documents/instance.fixture.ts";
import { checkDeletions, checkSample, HOOKS, start, typed, write } from "./documents.fixture.ts";
import {
  checkLaterVersion,
  sharedPostgres,
  statementsOf,
  type TestDatabase,
  testVersionRises,
} from "./tables.fixture.ts";

const newDatabase = sharedPostgres();
/** Waits until all entries are in snapshots, by moving the log's clock past the five quiet minutes before one. */
async function compact({ sql }: TestDatabase): Promise<void> {
  await sql("UPDATE quorate_documents.head SET time_ms = time_ms + 400000");
  const left = "SET search_path = quorate_documents; UPDATE head SET marked = '2000-01-01'; SELECT count(*) FROM log";
  await until("the log is empty", async () => (await sql(left)) === "0", 60_000);
}

/** Makes all further snapshots fail, so that entries stay in the log. Returns a function that allows them again. */
async function stopSnapshots({ sql }: TestDatabase): Promise<() => Promise<unknown>> {
  await sql("ALTER TABLE quorate_documents.snapshots ADD CONSTRAINT never CHECK (false) NOT VALID");
  return () => sql("ALTER TABLE quorate_documents.snapshots DROP CONSTRAINT never");
}

/** Stops an instance, and skips the seconds for which it stays listed if its goodbye came too late. */
async function stop(documents: Documents, { sql }: TestDatabase): Promise<void> {
  await documents.close({ timeoutMs: 500 });
  await sql("UPDATE quorate_documents.instances SET seen = '2000-01-01'");
}

testOnReleases("documents open with their versions, deletions, revocations and pending changes", async (release, t) => {
  const database = await newDatabase();
  const options = { ...HOOKS, database: database.url };
  const old = await start(t, release, options);
  await write(old, release, "snapshot");
  await compact(database);
  const resumeSnapshots = await stopSnapshots(database);
  await write(old, release, "log");
  await stop(old, database);
  await resumeSnapshots();

  const documents = await start(t, CURRENT, options);
  await checkDeletions(documents, release);
  await stop(documents, database);
  await checkSample(t, { database: database.url });
});

for (const hooks of [{}, { change() {} }]) {
  const title = `${"change" in hooks ? "with" : "without"} a change hook`;
  test(`edits that the first release has accepted after a deletion are kept, ${title}`, async (t) => {
    const database = await newDatabase();
    const options = { ...hooks, database: database.url };
    const old = await start(t, FIRST_RELEASE, options);
    const resumeSnapshots = await stopSnapshots(database);
    for (const name of ["typed", "twice"]) await old.content().write(name, { text: "secret" });
    for (const name of ["typed", "twice", "twice", "missing"]) await old.delete(name);
    await old.content().apply("typed", typed("kept"));
    for (const name of ["twice", "missing"]) await old.content().write(name, { text: "kept" });
    await stop(old, database);
    await resumeSnapshots();
    const { content, open } = await startInstance(t, options);
    for (const name of ["typed", "twice", "missing"]) {
      await (await open(name)).type("!");
      assert.equal(await content.text(name), "kept!", name);
    }
    const rolledBack = start(t, FIRST_RELEASE, { ...options, timeoutMs: 3000, signal: AbortSignal.timeout(20_000) });
    await assert.rejects(rolledBack, /has converted these documents/);
  });
}

test("the tables are not upgraded beside a running instance of the first release", async (t) => {
  const database = await newDatabase();
  const old = await start(t, FIRST_RELEASE, { database: database.url });
  await old.content().write("page", { text: "kept" });
  const migration = statementsOf(CURRENT, "documents", database.url).join(";");
  await assert.rejects(database.sql(migration), /instances of an earlier release are using the tables.*stop them all/);
  assert.equal(await database.sql("SELECT quorate_documents.version()"), 1);
});

testOnReleases("the last release's instances edit beside current ones, and can start again", async (release, t) => {
  const database = await newDatabase();
  const options = { database: database.url };
  await stop(await start(t, release, options), database);
  const old = await start(t, LAST_RELEASE, options);
  for (const name of ["page", "deleted"]) await old.content().write(name, { text: "a" });
  await compact(database);
  const resumeSnapshots = await stopSnapshots(database);
  await old.delete("deleted");
  const { open, documents } = await startInstance(t, options);
  await assert.rejects(open("deleted"), /document-deleted/);
  await resumeSnapshots();
  const editor = await open("page");
  await editor.type("b");
  await old.content().edit<{ text: string }>("page", ({ text }) => ({ text: `${text}c` }));
  await editor.shows("abc");
  await documents.keep("page", "kept");
  await stop(old, database);
  await compact(database);
  const content = (await start(t, LAST_RELEASE, options)).content();
  assert.deepEqual([await content.text("page"), (await content.versions("page"))!.at(-1)!.label], ["abc", "kept"]);
});

test("an instance refuses tables of a later version, and changes nothing", async (t) => {
  const database = await newDatabase();
  const first = await start(t, CURRENT, { database: database.url });
  await first.content().write("page", { text: "kept" });
  await first.close();
  await checkLaterVersion(database, "documents", "quorate_documents", () =>
    start(t, CURRENT, { database: database.url }),
  );
});

testVersionRises("documents", "postgres://db/shop");

/**
 * Runs whole applications on the documents service, installed from the packed npm package. The tests share that
 * installation and one PostgreSQL server.
 */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { PostgresServer } from "@quorate/testkit/peers/postgres";
import pg from "pg";
import { postgresHooks } from "quorate/node";
import * as Y from "yjs";

import { InstalledPackage } from "../package/installed-package.ts";
import { Application } from "./applications.fixture.ts";
import { useExample, useThroughOutages } from "./example-editor.fixture.ts";
import { moveAndReturn } from "./from-hocuspocus.fixture.ts";
import { deployWhileTyping } from "./rolling-deployment.fixture.ts";

const installed = new InstalledPackage();
const postgres = new PostgresServer();
const url = postgres.url.replace("@", `:${postgres.password}@`);
const db = new pg.Pool({ connectionString: url });

before(() => Promise.all([installed.install(), postgres.start()]));
after(async () => {
  await db.end();
  await postgres.remove();
  installed.remove();
});

test("the example editor", (t) => {
  return useExample(t, new Application(t, installed, "editor", url.replace(/\w+$/, "postgres")));
});

test("the example editor keeps offline edits, and gets through outages", async (t) => {
  await db.query("CREATE DATABASE outages");
  const own = url.replace(/\w+$/, "outages");
  const pool = new pg.Pool({ connectionString: own });
  await useThroughOutages(t, new Application(t, installed, "editor", own), pool).finally(() => pool.end());
});

test("the example editor keeps every letter through twenty deployments that kill its instances", (t) => {
  return deployWhileTyping(t, new Application(t, installed, "editor", url.replace(/\w+$/, "postgres")));
});

test("an application moves from Hocuspocus and back, as the guide says", (t) => {
  return moveAndReturn(t, new Application(t, installed, "hocuspocus", url), db);
});

test("the hooks for PostgreSQL keep the latest of late and concurrent changes in a row that can be queried", async () => {
  await db.query(`CREATE TABLE "Pages" (id text PRIMARY KEY, owner text, body bytea, tree jsonb, words text);
    INSERT INTO "Pages" VALUES ('p', 'ann', '')`);
  const columns = { name: "id", data: "body", json: "tree", text: "words" };
  const { load, change } = postgresHooks(db, { table: "public.Pages", columns });
  assert.deepEqual([await load({ document: "p" }), await load({ document: "q" })], [undefined, undefined]);
  const doc = new Y.Doc();
  let version = 0;
  const state = (edit: (text: Y.Text) => void) => {
    edit(doc.getText("text"));
    return { document: "p", update: Y.encodeStateAsUpdate(doc), version: ++version };
  };
  const early = state((text) => text.insert(0, "secret \\u0000 \0"));
  await change(state((text) => text.delete(0, 7)));
  await change(early);
  const states = ["a", "b", "c"].map((key) => state(() => doc.getMap("map").set(key, 1)));
  await Promise.all(states.toReversed().map(change));
  const words = "\\u0000 \ufffd";
  const { rows } = await db.query(`SELECT owner, tree, words FROM "Pages"`);
  assert.deepEqual(rows, [{ owner: "ann", tree: { map: { a: 1, b: 1, c: 1 }, text: words }, words }]);
  const stored = (await load({ document: "p" }))!;
  assert.ok(!Buffer.from(stored).includes("secret"));
  const loaded = new Y.Doc();
  Y.applyUpdate(loaded, stored);
  assert.equal(loaded.getMap("map").size, 3);
});

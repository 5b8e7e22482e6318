#!/bin/sh
# Software:  @vlcn.io/crsqlite-wasm 0.16.0 (npm), the WebAssembly build of cr-sqlite
# Expected:  A peer stays up to date by applying the rows of `crsql_changes` with a `db_version` above the last one it
#            has (README). A change of a primary key replicates as a deletion and a creation (issue 50, closed).
# Seen:      A row is replicated, its primary key is updated, and the new changes are replicated. The peer has the new
#            key with NULL in the other columns. A peer that reads all changes from version 0 has the values.
# Cause:     The changes of the columns move to the new key, but keep their old `db_version`.
# Hurts:     Each peer that was up to date loses the content of the row, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @vlcn.io/crsqlite-wasm@0.16.0

cat >try.mjs <<'END'
import { readFileSync } from "node:fs";
import initialize from "@vlcn.io/crsqlite-wasm";

// The package loads its binary with fetch, which cannot read files in Node.
const binary = readFileSync("node_modules/@vlcn.io/crsqlite-wasm/dist/crsqlite.wasm");
globalThis.fetch = async () => new Response(binary, { headers: { "content-type": "application/wasm" } });
const sqlite = await initialize(() => "http://localhost/crsqlite.wasm");

async function open() {
  const database = await sqlite.open(":memory:");
  await database.exec("CREATE TABLE pages (slug PRIMARY KEY NOT NULL, body)");
  await database.exec("SELECT crsql_as_crr('pages')");
  return { database, version: 0 };
}
const [writer, follower, newcomer] = [await open(), await open(), await open()];
async function pull(peer) {
  const query = "SELECT * FROM crsql_changes WHERE db_version > ? ORDER BY db_version, seq";
  for (const change of await writer.database.execA(query, [peer.version])) {
    await peer.database.exec("INSERT INTO crsql_changes VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", change);
    peer.version = change[5];
  }
}
const rows = async (peer) => JSON.stringify(await peer.database.execA("SELECT * FROM pages"));

await writer.database.exec("INSERT INTO pages VALUES ('old', 'text')");
await pull(follower);
await writer.database.exec("UPDATE pages SET slug = 'new'");
await pull(follower);
await pull(newcomer);
const seen = { writer: await rows(writer), newcomer: await rows(newcomer), follower: await rows(follower) };
console.log(seen);
const control = seen.writer === '[["new","text"]]' && seen.newcomer === seen.writer;
process.exit(control && seen.follower === '[["new",null]]' ? 0 : 1);
END
timeout 60 node try.mjs

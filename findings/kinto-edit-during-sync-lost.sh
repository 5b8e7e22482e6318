#!/bin/sh
# Software:  kinto 17.1.1, the offline client of Kinto, with fake-indexeddb 6.2.9 (npm) and a stub of the server
# Expected:  The client works on its local database, marks an updated record, and `sync()` publishes it (API
#            documentation, "Updating a record" and "Fetching and publishing changes").
# Seen:      A record is updated while `sync()` waits for the reply to its upload. The update succeeds. After the sync
#            the record has its earlier text and counts as synced. An update after the sync reaches the server.
# Cause:     The record in the reply is written to the local database without a comparison with the current one.
# Hurts:     With a sync in the background, edits vanish without an error or a conflict.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts kinto@17.1.1 fake-indexeddb@6.2.9

cat >try.mjs <<'END'
import "fake-indexeddb/auto";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import kinto from "kinto";

// The part of the Kinto HTTP API that a sync without conflicts uses. It stores one record.
let stored;
let clock = 1;
let beforeReply;
const server = createServer(async (request, response) => {
  const { pathname, searchParams } = new URL(request.url, "http://localhost");
  let body = { data: {}, settings: { batch_max_requests: 25 }, capabilities: {} };
  if (pathname.endsWith("/batch")) {
    const [{ path, body: sent }] = (await json(request)).requests;
    stored = { ...sent.data, last_modified: ++clock };
    await beforeReply?.();
    body = { responses: [{ status: 200, path, body: { data: stored } }] };
  } else if (pathname.endsWith("/records")) {
    const isNew = stored?.last_modified > Number(searchParams.get("_since"));
    body = { data: isNew && !searchParams.has("exclude_id") ? [stored] : [] };
  }
  response.writeHead(200, { "content-type": "application/json", etag: `"${clock}"` }).end(JSON.stringify(body));
}).listen(0, "127.0.0.1");
await once(server, "listening");
const remote = `http://127.0.0.1:${server.address().port}/v1`;
const open = (dbName) => new kinto.default({ remote, adapterOptions: { dbName } }).collection("notes");

const notes = open("client");
const { data: note } = await notes.create({ text: "first" });
async function report(label) {
  const results = [await notes.sync(), await notes.sync()];
  const { text, _status } = (await notes.get(note.id)).data;
  const line = `ok ${results.every((result) => result.ok)}, client ${text} (${_status}), server ${stored.text}`;
  console.log(`${label}: ${line}`);
  return line;
}

beforeReply = () => notes.update({ id: note.id, text: "second" });
const during = await report("update to second during a sync");
beforeReply = undefined;
await notes.update({ id: note.id, text: "third" });
const between = await report("update to third between syncs");
const expected = (text) => `ok true, client ${text} (synced), server ${text}`;
process.exit(during === expected("first") && between === expected("third") ? 0 : 1);
END
timeout 60 node try.mjs

#!/bin/sh
# Software:  kinto 17.1.1, the offline client of Kinto, with fake-indexeddb 6.2.9 (npm) and a stub of the server
# Expected:  `update()` without `patch` replaces a record, and `sync()` imports remote changes. Only the fields named
#            in `localFields` exist on the client alone (API documentation, "Updating a record").
# Seen:      One client removes a field of a record and syncs. A second client syncs and keeps the field. Its next edit
#            of another field restores the removed one on the server and on the first client.
# Cause:     A remote record is merged into the local one, which preserves all absent fields, not only local ones.
# Hurts:     Replicas that count as synced differ, and removed data returns.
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

const [first, second] = [open("first"), open("second")];
const { id } = (await first.create({ text: "task", due: "Monday" })).data;
async function syncAll(label) {
  for (const client of [first, second, first]) if (!(await client.sync()).ok) throw new Error("sync failed");
  const records = [(await first.get(id)).data, stored, (await second.get(id)).data];
  const due = records.map((record) => record.due ?? "none").join();
  console.log(`${label}: due on first, server, second = ${due}`);
  return due;
}

await syncAll("created");
await first.update({ id, text: "task" });
const removed = await syncAll("field removed on first");
await second.update({ ...(await second.get(id)).data, text: "renamed" });
const edited = await syncAll("text edited on second");
process.exit(removed === "none,none,Monday" && edited === "Monday,Monday,Monday" ? 0 : 1);
END
timeout 60 node try.mjs

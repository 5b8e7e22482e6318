#!/bin/sh
# Software:  antietcd 1.3.1 (npm), a small replacement for etcd, embedded as in its README
# Expected:  A watch reports changes of its key or range, as in etcd; after a reconnect these are the keys of interest
#            (README, Consistency Guarantees).
# Seen:      A watch of one key with `start_revision` first reports the changes of all keys since that revision. Later
#            changes are filtered correctly.
# Cause:     The search for earlier changes starts at the root of the tree instead of the watched key.
# Hurts:     After a reconnect a client takes the value or the deletion of an unrelated key for that of its own key. In
#            the example it concludes that the leader has gone.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund antietcd@1.3.1

cat >try.mjs <<'END'
import { createServer } from "node:net";
import AntiEtcd from "antietcd";

const freePort = () =>
  new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
const server = new AntiEtcd({ ip: "127.0.0.1", port: await freePort(), use_base64: false });
await server.start();
await server.put({ key: "/jobs/1", value: "waiting" });
const { header } = await server.put({ key: "/leader", value: "node 1" });
await server.deleterange({ key: "/jobs/1" });

const events = [];
const watch = { key: "/leader", start_revision: header.revision + 1 };
await server.create_watch(watch, ({ result }) => events.push(...result.events.map((e) => `${e.type} ${e.kv.key}`)));
await server.put({ key: "/jobs/2", value: "waiting" });
await server.put({ key: "/leader", value: "node 2" });
console.log("events of the watch of /leader:", events);
process.exit(String(events) === "DELETE /jobs/1,PUT /leader" ? 0 : 1);
END
timeout 70 node try.mjs

#!/bin/sh
# Software:  antietcd 1.3.1 (npm), a small replacement for etcd, as a cluster of three embedded nodes
# Expected:  A watch reports changes until it is cancelled, as in etcd. Compaction only limits for how many revisions
#            deletions are remembered (README, `--compact_revisions`).
# Seen:      A watched key is deleted, and 2100 writes to another key follow. When the watched key is written again,
#            its watcher gets no event, error or cancellation. The watcher of a key that was not deleted gets its event.
# Cause:     Watchers are stored in the tree node of their key, and compaction removes the nodes of deleted keys.
# Hurts:     A client that watches a lock or leader key misses all later holders, once the key was absent for a while.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund antietcd@1.3.1

cat >try.mjs <<'END'
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import AntiEtcd from "antietcd";

const freePort = () =>
  new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
const ports = [await freePort(), await freePort(), await freePort()];
const cluster = Object.fromEntries(ports.map((port) => [`n${port}`, `http://127.0.0.1:${port}`]));
const shared = { cluster, cluster_key: "test", ip: "127.0.0.1", use_base64: false, replication_timeout: 10000 };
const nodes = ports.map((port) => new AntiEtcd({ ...shared, port, node_id: `n${port}` }));
await Promise.all(nodes.map((node) => node.start()));
let leader;
while (!leader) {
  await sleep(3000);
  for (const node of nodes) {
    const { raftState, followers } = await node.api("maintenance_status", {});
    if (raftState === "leader" && followers.length === 3) leader = node;
  }
}

const events = { "/deleted": [], "/kept": [] };
for (const key in events) {
  const record = ({ result }) => events[key].push(...result.events.map(({ kv, type }) => kv.value ?? type));
  await leader.create_watch({ key }, record);
  await leader.put({ key, value: "first" });
}
await leader.deleterange({ key: "/deleted" });
for (let i = 0; i < 2100; i++) await leader.put({ key: "/other", value: `value ${i}` });
for (const key in events) await leader.put({ key, value: "second" });
await sleep(1000);
const stored = (await leader.range({ key: "/deleted" })).kvs[0].value;
console.log({ events, "value of /deleted": stored });
const missed = String(events["/deleted"]) === "first,DELETE" && String(events["/kept"]) === "first,second";
process.exit(missed && stored === "second" ? 0 : 1);
END
timeout 70 node try.mjs

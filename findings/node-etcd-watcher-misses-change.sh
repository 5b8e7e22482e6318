#!/bin/sh
# Software:  node-etcd 7.0.0 (npm), etcd 3.4.23 with its v2 API (Debian 12)
# Expected:  `watcher(key)` reports all changes and handles reconnects; if it falls behind etcd's history, it emits
#            `resync` (README).
# Seen:      The connections of two watchers break, and their keys are written before they reconnect. The watcher that
#            had an event before gets the change. The other one never gets it, and emits no `resync`.
# Cause:     The index for resuming is taken only from events, not from the header X-Etcd-Index of the response.
# Hurts:     A process that watches a rarely changed setting keeps the old value after a short network fault.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# The native module deasync serves only the synchronous methods, so an empty module replaces it.
npm install --silent --no-audit --no-fund --ignore-scripts node-etcd@7.0.0
: >node_modules/deasync/index.js
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*'
dpkg -x etcd-server*.deb .
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
client=http://127.0.0.1:$port
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --enable-v2 --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!
sleep 3

cat >try.mjs <<'END'
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import Etcd from "node-etcd";

const port = Number(process.argv[2]);
const sockets = [];
let reachable = true;
const proxy = createServer((socket) => {
  if (!reachable) return socket.resetAndDestroy();
  sockets.push(socket);
  socket.on("error", () => {}).pipe(connect(port, "127.0.0.1").on("error", () => {})).pipe(socket);
});
await once(proxy.listen(0, "127.0.0.1"), "listening");
const direct = new Etcd(`127.0.0.1:${port}`);
const set = promisify(direct.set.bind(direct));

const seen = { busy: [], quiet: [] };
for (const key in seen) {
  await set(key, "initial");
  const watcher = new Etcd(`127.0.0.1:${proxy.address().port}`).watcher(key);
  watcher.on("change", ({ node }) => seen[key].push(node.value));
  for (const event of ["resync", "error"]) watcher.on(event, () => seen[key].push(event));
}
await sleep(1000);
await set("busy", "before");
await sleep(1000);
reachable = false;
for (const socket of sockets) socket.destroy();
for (const key in seen) await set(key, "during");
reachable = true;
await sleep(8000);
for (const key in seen) await set(key, "after");
await sleep(1000);
console.log(seen);
process.exit(String(seen.busy) === "before,during,after" && String(seen.quiet) === "after" ? 0 : 1);
END
timeout 60 node --no-deprecation try.mjs "$port"

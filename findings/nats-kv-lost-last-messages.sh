#!/bin/sh
# Software:  @nats-io/kv 3.4.0, @nats-io/transport-node 3.4.0 (npm), NATS server 2.9.10 (Debian 12)
# Expected:  A watch reports changes of keys, and `keys` lists all keys (README, type declarations). Both use an ordered
#            consumer, which reads again if a heartbeat shows that messages are missing (ADR-17 of NATS).
# Seen:      A connection breaks with messages in transit, and the client reconnects. `keys` ends without an error after
#            a part of 200 keys. A watch still has the old value after 70 s, more than two heartbeat intervals. It gets
#            the new value only when another key is written.
# Cause:     The client does not compare the sequence number of a heartbeat with its own, so only a later message
#            reveals a gap. `keys` takes the first heartbeat for the end of the list.
# Hurts:     A program keeps an old configuration until the next write to a watched key, and takes a part of a bucket
#            for all of it.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @nats-io/kv@3.4.0 @nats-io/transport-node@3.4.0
apt-get download -qq -o APT::Sandbox::User=root 'nats-server=2.9.10*'
dpkg -x nats-server*.deb .
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/sbin/nats-server --jetstream --store_dir data --addr 127.0.0.1 --port "$port" 2>server.log &
server=$!
sleep 2

cat >try.mjs <<'END'
import { once } from "node:events";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Kvm } from "@nats-io/kv";
import { connect } from "@nats-io/transport-node";

const port = Number(process.argv[2]);
const direct = new Kvm(await connect({ port }));

// The connection of the reader breaks once, when `remainingBytes` from the server have passed.
let remainingBytes = Infinity;
const proxy = net.createServer((client) => {
  const server = net.connect(port, "127.0.0.1");
  client.on("error", () => {}).pipe(server.on("error", () => {}));
  server.on("data", (bytes) => {
    client.write(bytes.subarray(0, remainingBytes));
    if (bytes.length <= remainingBytes) return void (remainingBytes -= bytes.length);
    remainingBytes = Infinity;
    server.pause();
    setTimeout(() => [client, server].forEach((socket) => socket.destroy()), 500);
  });
});
await once(proxy.listen(0, "127.0.0.1"), "listening");
const proxied = new Kvm(await connect({ port: proxy.address().port }));

const large = await direct.create("large");
for (let index = 0; index < 200; index++) await large.put(`key${index}`, "value");
const reader = await proxied.open("large");
remainingBytes = 10_000;
const listed = [];
for await (const key of await reader.keys()) listed.push(key);
console.log(`keys() ends after ${listed.length} of 200 keys`);

const config = await direct.create("config");
await config.put("mode", "old");
const watch = await (await proxied.open("config")).watch();
const view = {};
(async () => {
  for await (const entry of watch) view[entry.key] = entry.string();
})();
await sleep(1000);
remainingBytes = 0;
await config.put("mode", "new");
await sleep(70_000);
const watched = view.mode;
const read = (await (await proxied.open("config")).get("mode")).string();
await config.put("other", "value");
await sleep(2000);
console.log({ "watch after 70 s": watched, "get on that connection": read, "watch after another write": view.mode });
const partial = listed.length > 0 && listed.length < 200;
process.exit(partial && watched === "old" && read === "new" && view.mode === "new" ? 0 : 1);
END
timeout 180 node try.mjs "$port"

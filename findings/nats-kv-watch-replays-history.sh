#!/bin/sh
# Software:  @nats-io/kv 3.4.0, @nats-io/transport-node 3.4.0 (npm), NATS server 2.9.10 (Debian 12)
# Expected:  A watch with `UpdatesOnly` reports neither history nor last values, only updates (type declarations).
# Seen:      A key gets the values 1, 2 and 3, and a watch starts. The connection breaks while the update to 4 is in
#            transit. After updates to 5 and 6 the watch has reported 1 to 6, all with `isUpdate`. If the connection
#            breaks during the second update instead, the watch reports only the updates.
# Cause:     After a gap the client continues behind the last message that it has received. Before the first message
#            that position is 0, the start of the bucket.
# Hurts:     A program that acts on each update repeats the actions for all entries that the bucket has retained.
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
import { Kvm, KvWatchInclude } from "@nats-io/kv";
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

async function reported(name, lostValue) {
  const bucket = await direct.create(name, { history: 10 });
  for (const value of ["1", "2", "3"]) await bucket.put("key", value);
  const watch = await (await proxied.open(name)).watch({ include: KvWatchInclude.UpdatesOnly });
  const updates = [];
  (async () => {
    for await (const entry of watch) if (entry.isUpdate) updates.push(entry.string());
  })();
  await sleep(1000);
  for (const value of ["4", "5", "6"]) {
    if (value === lostValue) remainingBytes = 0;
    await bucket.put("key", value);
    await sleep(value === lostValue ? 6000 : 1000);
  }
  watch.stop();
  return updates.join();
}
const second = await reported("second", "5");
const first = await reported("first", "4");
console.log({ "first update lost": first, "second update lost": second });
process.exit(first === "1,2,3,4,5,6" && second === "4,5,6" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

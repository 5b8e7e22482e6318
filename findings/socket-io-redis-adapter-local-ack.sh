#!/bin/sh
# Software:  @socket.io/redis-adapter 8.3.0, socket.io 4.8.4, ioredis 6.2.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `io.local.timeout(ms).emitWithAck("ask")` resolves once the clients of this instance have answered.
# Seen:      It does so while one instance runs. With two, it rejects with "operation has timed out", although the error
#            itself carries the answers of all local clients.
# Cause:     Socket.IO waits for `serverCount()` instances to report their clients, but the adapter does not tell the
#            other instances about a local broadcast.
# Hurts:     Code that asks an instance's own clients to confirm something, such as a move before a shutdown, works in
#            development and always times out in production.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @socket.io/redis-adapter@8.3.0 socket.io@4.8.4 socket.io-client@4.8.4 ioredis@6.2.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!

cat >try.mjs <<'END'
import { once } from "node:events";
import { createServer } from "node:http";
import { createAdapter } from "@socket.io/redis-adapter";
import Redis from "ioredis";
import { Server } from "socket.io";
import { io } from "socket.io-client";

async function instance() {
  const [pub, sub] = [0, 1].map(() => new Redis(Number(process.argv[2])).on("error", () => {}));
  const http = createServer();
  const server = new Server(http, { adapter: createAdapter(pub, sub) });
  await Promise.all([sub.ping(), once(http.listen(0, "127.0.0.1"), "listening")]);
  const client = io(`http://127.0.0.1:${http.address().port}`, { transports: ["websocket"] });
  await once(client, "connect");
  client.on("ask", (answer) => answer("here"));
  return server;
}
const ask = (server) => server.local.timeout(2000).emitWithAck("ask").then(String, (error) => `${error.message}: ${error.responses}`);
const first = await instance();
const alone = await ask(first);
await instance();
const beside = await ask(first);
console.log({ "one instance": alone, "two instances": beside });
process.exit(alone === "here" && beside === "operation has timed out: here" ? 0 : 1);
END
timeout 30 node try.mjs "$port"

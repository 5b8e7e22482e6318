#!/bin/sh
# Software:  @socket.io/redis-adapter 8.3.0, socket.io 4.8.4, ioredis 6.2.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `io.emit("samples", Int16Array.of(1000, -2))` gives every client the same four bytes. Socket.IO documents
#            typed arrays as valid arguments of an event.
# Seen:      The clients of the sending instance get e8 03 fe ff. Those of other instances get e8 fe: only the lowest
#            byte of each element. No error is reported.
# Cause:     The adapter's encoder, notepack.io, calls `Buffer.from(view)`, which copies elements instead of bytes.
# Hurts:     Audio samples, coordinates or game state in a typed array are damaged for some of the users, as soon as the
#            server runs on a second instance.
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
  return { server, received: once(client, "samples").then(([bytes]) => bytes.toString("hex")) };
}
const [a, b] = [await instance(), await instance()];
a.server.emit("samples", Int16Array.of(1000, -2));
const [same, other] = [await a.received, await b.received];
console.log("bytes that a client gets:", { "same instance": same, "other instance": other });
process.exit(same === "e803feff" && other === "e8fe" ? 0 : 1);
END
timeout 30 node try.mjs "$port"

#!/bin/sh
# Software:  effect-distributed-lock 0.0.11, effect 3.22.6, ioredis 5.11.1 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `withPermits` ends the work with an error if the permit expires or Redis cannot be reached (README, which
#            recommends it for that reason). With a limit of 1 it is a mutex.
# Seen:      A holder with a `ttl` of 3 s cannot reach Redis for 15 s. A second client gets the permit after 3 s. The first
#            one works on for 12 s without a permit, and `withPermits` returns its result without an error.
# Cause:     There is no timer for the expiry. The holder waits for the answer to a refresh, which ioredis keeps in its queue
#            while it reconnects. The release at the end ignores that the permit is gone.
# Hurts:     A network fault of one client puts two clients into the critical section, and neither learns of it.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund effect-distributed-lock@0.0.11 effect@3.22.6 ioredis@5.11.1
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!
sleep 1

cat >try.mjs <<'END'
import { once } from "node:events";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Effect } from "effect";
import { DistributedSemaphore, RedisBacking } from "effect-distributed-lock";
import Redis from "ioredis";

const port = Number(process.argv[2]);
const sockets = [];
let cut = false;
const proxy = net.createServer((client) => {
  if (cut) return client.destroy();
  const server = net.connect(port, "127.0.0.1");
  for (const socket of [client, server]) sockets.push(socket.on("error", () => {}));
  client.pipe(server).pipe(client);
});
await once(proxy.listen(0, "127.0.0.1"), "listening");

// Works in steps of a second, and counts those during which the other client works too.
const working = new Set();
let sharedSteps = 0;
function run(name, port, steps) {
  const work = Effect.gen(function* () {
    working.add(name);
    for (let step = 0; step < steps; step++) {
      yield* Effect.sleep("1 second");
      if (name === "first" && working.size === 2) sharedSteps++;
    }
  }).pipe(Effect.ensuring(Effect.sync(() => working.delete(name))));
  return DistributedSemaphore.make("account", { limit: 1, ttl: "3 seconds" }).pipe(
    Effect.flatMap((mutex) => mutex.withPermits(1)(work)),
    Effect.match({ onSuccess: () => "success", onFailure: (error) => error._tag }),
    Effect.provide(RedisBacking.layer(new Redis(port, "127.0.0.1").on("error", () => {}), { pushBasedAcquireEnabled: false })),
    Effect.runPromise,
  );
}
const first = run("first", proxy.address().port, 15);
while (working.size === 0) await sleep(50);
const second = run("second", port, 15);
await sleep(500);
cut = true;
for (const socket of sockets) socket.destroy();
await sleep(15_000);
cut = false;
const seen = { first: await first, second: await second, "seconds with two holders": sharedSteps };
console.log(seen);
process.exit(seen.first === "success" && seen.second === "success" && sharedSteps >= 8 ? 0 : 1);
END
timeout 90 node try.mjs "$port"

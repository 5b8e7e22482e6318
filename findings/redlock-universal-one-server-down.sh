#!/bin/sh
# Software:  redlock-universal 0.8.5, ioredis 5.11.1 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `using` extends the lock while the routine runs, and `signal.aborted` tells if it is lost. With three servers
#            and a quorum of two it survives the failure of a server (README, with the settings used here).
# Seen:      One server is down. The lock expires on the other two after 30 s without one extension. A second client starts
#            its routine about 4 s before the signal of the first is aborted. With all servers up the lock is kept.
# Cause:     Each step waits 5 s for the missing server. The lifetime is counted from the end of that wait, and an extension
#            first reads from all servers, which takes until after the expiry.
# Hurts:     In the one failure that three servers are meant for, each long routine loses its lock, and two run at once.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund redlock-universal@0.8.5 ioredis@5.11.1
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
ports=
for index in 1 2 3; do
  port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
  LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >"$index.log" &
  server="$server $!"
  ports="$ports $port"
  sleep 1
done

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { createRedlock, IoredisAdapter } from "redlock-universal";

const [last, ...ports] = process.argv.slice(2).map(Number);
function client(key) {
  const adapters = ports.map((port) => new IoredisAdapter(new Redis(port, "127.0.0.1").on("error", () => {})));
  return createRedlock({ adapters, key, ttl: 30_000, quorum: 2, retryAttempts: 0 });
}
async function trial(key, before) {
  const [first, second] = [client(key), client(key)];
  await sleep(1000);
  await before();
  const start = Date.now();
  const seconds = () => Math.round((Date.now() - start) / 100) / 10;
  const seen = { secondStarts: null, firstAborted: null };
  const running = first.using(async (signal) => {
    signal.addEventListener("abort", () => (seen.firstAborted = seconds()));
    await sleep(45_000, null, { signal }).catch(() => {});
  });
  await sleep(30_500);
  await second.using(async () => (seen.secondStarts = seconds())).catch(() => {});
  await running;
  console.log(`${key}, in seconds:`, seen);
  return seen;
}
const up = await trial("all servers up", () => {});
const down = await trial("one server down", () => process.kill(last) && sleep(500));
const kept = up.secondStarts === null && up.firstAborted === null;
process.exit(kept && down.secondStarts !== null && down.firstAborted > down.secondStarts + 1 ? 0 : 1);
END
timeout 180 node try.mjs $! $ports

#!/bin/sh
# Software:  redis-semaphore 5.8.0, ioredis 6.2.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `RedlockMutex` is held by one process at a time while a majority of the Redis servers works. For that the
#            Redlock algorithm measures how long it took to get the lock, and gives up if the time for which it was
#            granted has passed.
# Seen:      One of three servers does not respond for 4 s, with a lock of 2 s. Two processes ask one after the other,
#            and both are told that they have the lock.
# Cause:     The answers of all servers are awaited, and the time is not measured.
# Hurts:     The locks are meant for the failure of a server, and a server that is merely slow (a snapshot, a paused
#            virtual machine) is enough to let two processes in.
set -eu
dir=$(mktemp -d)
servers=
trap 'kill -CONT $servers 2>/dev/null || true; kill $servers 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund redis-semaphore@5.8.0 ioredis@6.2.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
ports=
for _ in 1 2 3; do
  port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
  usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >>servers.log &
  slow=$!
  servers="$servers $slow"
  ports="$ports $port"
done
sleep 1

cat >try.cjs <<'END'
const Redis = require("ioredis");
const { RedlockMutex } = require("redis-semaphore");

const [slow, ...ports] = process.argv.slice(2).map(Number);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const holders = [];
async function work(name) {
  const servers = ports.map((port) => new Redis(port));
  const mutex = new RedlockMutex(servers, "job", { lockTimeout: 2000, refreshInterval: 0 });
  await mutex.acquire();
  holders.push(name);
  console.log(name, "acquired the lock; holders now:", holders.join(" and "));
  await sleep(500);
  holders.splice(holders.indexOf(name), 1);
}
async function run() {
  await Promise.all(ports.map((port) => new Redis(port).ping()));
  process.kill(slow, "SIGSTOP");
  const first = work("A");
  await sleep(2500);
  const second = work("B");
  await sleep(1500);
  process.kill(slow, "SIGCONT");
  let together = false;
  const watch = setInterval(() => (together ||= holders.length === 2), 20);
  await Promise.all([first, second]);
  clearInterval(watch);
  process.exit(together ? 0 : 1);
}
run();
END
timeout 40 node try.cjs "$slow" $ports

#!/bin/sh
# Software:  simple-redis-mutex 3.0.0, redis 6.4.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  The fencing token increases in the order in which the lock is acquired, so that a storage can refuse writes
#            of a client that was paused and lost the lock (README, which refers to Kleppmann's article on this).
# Seen:      A client gets the lock, is paused until the lock has expired, and then gets a higher token than the client
#            that holds the lock now. The storage accepts its write, and refuses those of the holder.
# Cause:     The lock and the token are two commands, and the pause can fall between them. Here the second is delayed.
# Hurts:     Fencing is there for exactly this pause, and it locks out the wrong client.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund simple-redis-mutex@3.0.0 redis@6.4.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!

cat >client.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const { createClient } = require("redis");
const { tryLock } = require("simple-redis-mutex");
async function run([port, pause]) {
  const redis = await createClient({ socket: { host: "127.0.0.1", port: Number(port) } }).connect();
  const increment = redis.incr.bind(redis);
  redis.incr = async (key) => {
    await sleep(Number(pause));
    return increment(key);
  };
  const [hasLock, release] = await tryLock(redis, "file", { timeout: 1000 });
  console.log(hasLock ? release.fencingToken : "not locked");
  process.exit();
}
run(process.argv.slice(2));
END
sleep 1
timeout 30 node client.cjs "$port" 3000 >paused &
paused=$!
sleep 2.5
later=$(timeout 30 node client.cjs "$port" 0)
wait $paused
echo "token of the client that was paused: $(cat paused), of the one that got the lock after it: $later"
test "$(cat paused)" -gt "$later"

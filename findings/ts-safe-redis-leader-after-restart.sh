#!/bin/sh
# Software:  ts-safe-redis-leader 0.0.5, ioredis 6.2.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  There is one leader, as the README guarantees, and after an interruption there is one again: candidates
#            try regularly, and a leader that cannot renew gets the event `demoted`.
# Seen:      Redis is away for two seconds. The leader gets `error` and no `demoted`, then or later. No instance is
#            ever elected again, although Redis is back and the key is free.
# Cause:     The next attempt is scheduled only after a successful command.
# Hurts:     One restart of Redis ends all scheduled work for good, while the old leader believes that it still leads.
set -eu
dir=$(mktemp -d)
trap 'kill $(cat server.pid) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund ts-safe-redis-leader@0.0.5 ioredis@6.2.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
start() {
  usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
  echo $! >server.pid
}

cat >try.cjs <<'END'
const Redis = require("ioredis");
const { SafeRedisLeader } = require("ts-safe-redis-leader");

async function run() {
  const options = { port: Number(process.argv[2]), maxRetriesPerRequest: 0, lazyConnect: true };
  for (const name of ["A", "B"]) {
    const redis = new Redis(options).on("error", () => {});
    const instance = new SafeRedisLeader(redis, 1500, 500, "jobs");
    for (const event of ["elected", "demoted", "error"]) instance.on(event, () => console.log(name, event));
    await instance.elect();
  }
}
run();
END
start
sleep 1
node try.cjs "$port" >events &
client=$!
for _ in $(seq 60); do
  grep -q elected events && break
  sleep 0.5
done
sleep 3
kill "$(cat server.pid)"
sleep 2
start
sleep 10
kill $client
echo "events until 10 s after Redis was back:"
cat events
keys=$(usr/bin/redis-cli -p "$port" --scan)
echo "leader according to Redis: ${keys:-none}"
test "$(sort events | tr '\n' ',')" = "A elected,A error,B error," && test -z "$keys"

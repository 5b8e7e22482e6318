#!/bin/sh
# Software:  node-redisson 1.0.4, ioredis 6.2.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `tryLock(waitTime, leaseTime)` waits up to `waitTime` for the lock, as in Redisson for Java, whose locks
#            the package reimplements (README).
# Seen:      One client takes the lock again and again, for a second each time. Another one asks for it with a
#            `waitTime` of 10 s and gets false after 3 s.
# Cause:     After each release the whole time since the call is subtracted from what is left, and even twice.
# Hurts:     The busier a lock is, the earlier waiting clients give up: jobs fail under load, and pass in every test.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund node-redisson@1.0.4 ioredis@6.2.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const { Redisson } = require("node-redisson");
const connect = () => new Redisson({ redis: { options: { host: "127.0.0.1", port: Number(process.argv[2]) } } });
async function run() {
  const busy = connect();
  const first = busy.getLock("stock");
  await first.lock();
  (async () => {
    for (let lock = first; ; ) {
      await sleep(1000);
      const next = busy.getLock("stock");
      await Promise.all([lock.unlock(), next.lock()]);
      lock = next;
    }
  })();
  const start = Date.now();
  const locked = await connect().getLock("stock").tryLock(10_000n, 5_000n);
  const seconds = (Date.now() - start) / 1000;
  console.log({ locked, seconds });
  process.exit(!locked && seconds < 6 ? 0 : 1);
}
run();
END
sleep 1
timeout 30 node try.cjs "$port"

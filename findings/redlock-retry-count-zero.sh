#!/bin/sh
# Software:  redlock 4.2.0, ioredis 6.2.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `lockWithOptions(resource, ttl, { retryCount: 0 })` tries once and fails if the lock is held. The README
#            recommends a `retryCount` of 0 for tasks that should be skipped when another instance runs them.
# Seen:      The 0 is ignored, and the lock is tried 11 times within about 2 s. The second instance gets it as soon as
#            the first has finished. As an option of the constructor 0 works.
# Cause:     `options.retryCount || this.retryCount`.
# Hurts:     A scheduled job that takes less than 2 s runs once on each instance instead of once: invoices go out
#            twice.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund redlock@4.2.0 ioredis@6.2.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!

cat >try.cjs <<'END'
const Redis = require("ioredis");
const Redlock = require("redlock");

const redis = new Redis(Number(process.argv[2]));
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const runs = [];
async function job(instance, take) {
  try {
    const lock = await take();
    runs.push(instance);
    await sleep(300);
    await lock.unlock();
  } catch {
    // Another instance runs the job.
  }
}
async function run() {
  const redlock = new Redlock([redis]);
  const take = () => redlock.lockWithOptions("invoices", 10_000, { retryCount: 0 });
  await Promise.all([job("A", take), job("B", take)]);
  const byCall = runs.splice(0);

  const once = new Redlock([redis], { retryCount: 0 });
  await Promise.all(["A", "B"].map((instance) => job(instance, () => once.lock("invoices", 10_000))));
  console.log("instances that ran the job:", { "option of the call": byCall, "option of the constructor": runs });
  process.exit(byCall.length === 2 && runs.length === 1 ? 0 : 1);
}
run();
END
timeout 30 node try.cjs "$port"

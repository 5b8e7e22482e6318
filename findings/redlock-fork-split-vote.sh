#!/bin/sh
# Software:  @sesamecare-oss/redlock 1.4.0, redlock 4.2.0, ioredis 6.2.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  One of three servers is down, and two clients ask for a free lock at the same time: one gets it, now or
#            after a retry. For that the Redlock algorithm releases a lock that reached no majority before it tries
#            again.
# Seen:      Each client gets the server that is nearer to it, and keeps that key through all its attempts. Both give
#            up, although the lock was free all the time. redlock 4.2.0, from which the code descends, serves both,
#            one after the other.
# Hurts:     The loss of one server, which Redlock is made to survive, turns every tie into a failure of both sides.
set -eu
dir=$(mktemp -d)
servers=
trap 'kill $servers 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @sesamecare-oss/redlock@1.4.0 redlock@4.2.0 ioredis@6.2.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
ports=
for _ in 1 2; do
  port=$(free_port)
  usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >>servers.log &
  servers="$servers $!"
  ports="$ports $port"
done
sleep 1

cat >try.cjs <<'END'
const net = require("node:net");
const Redis = require("ioredis");
const { Redlock } = require("@sesamecare-oss/redlock");
const OldRedlock = require("redlock");

const [one, two, down] = process.argv.slice(2).map(Number);
const connect = (port) =>
  new Redis(port, { maxRetriesPerRequest: 0, enableOfflineQueue: port !== down }).on("error", () => {});
/** The way to the server in the other building: 30 ms longer. */
const distant = (port) =>
  new Promise((resolve) => {
    const proxy = net.createServer((client) => {
      const server = net.connect(port, "127.0.0.1");
      client.on("data", (data) => setTimeout(() => server.write(data), 30));
      server.pipe(client);
    });
    proxy.listen(0, "127.0.0.1", () => resolve(connect(proxy.address().port)));
  });
async function run() {
  const clients = {
    A: [connect(one), await distant(two), connect(down)],
    B: [await distant(one), connect(two), connect(down)],
  };
  await Promise.all(Object.values(clients).flatMap((all) => all.slice(0, 2).map((redis) => redis.ping())));
  const rows = [];
  for (const [version, Lock] of [["redlock 4.2.0", OldRedlock], ["@sesamecare-oss/redlock", Redlock]]) {
    const attempt = async (name) => {
      const redlock = new Lock(clients[name], { retryCount: 10, retryDelay: 200, retryJitter: 100 });
      redlock.on("clientError", () => {});
      const resource = version === "redlock 4.2.0" ? "old" : ["new"];
      const lock = await redlock.acquire(resource, 10_000);
      await (lock.unlock ?? lock.release).call(lock);
    };
    const [a, b] = await Promise.allSettled([attempt("A"), attempt("B")]);
    rows.push({ version, A: a.status, B: b.status });
  }
  console.table(rows);
  process.exit(rows[0].A + rows[0].B === "fulfilledfulfilled" && rows[1].A + rows[1].B === "rejectedrejected" ? 0 : 1);
}
run();
END
timeout 40 node try.cjs $ports "$(free_port)"

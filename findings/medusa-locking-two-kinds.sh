#!/bin/sh
# Software:  @medusajs/locking-postgres 2.21.2, @medusajs/locking 2.21.2 (npm), PostgreSQL 15 (Debian 12)
# Expected:  `acquire` locks keys, and `execute` runs a job with a lock on its keys or fails after a timeout. A lock with
#            `expire` ends after that time (comments of ILockingModule). The default provider, in memory, does both.
# Seen:      With the PostgreSQL provider `execute` runs its job on a key that `acquire` has locked, and `acquire`
#            succeeds during a job. An expired lock is still refused to another owner.
# Cause:     `execute` takes an advisory lock, `acquire` inserts a row, and neither checks the other. `acquire` compares
#            the owner of the row before it reads the expiry.
# Hurts:     Code that is exclusive in development runs concurrently in production, without an error. The keys of a
#            crashed process stay locked.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @medusajs/locking-postgres@2.21.2 @medusajs/locking@2.21.2 @medusajs/framework@2.21.2
# What PostgreSQL needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s --no-install-recommends postgresql-15 | awk '/^Inst/ && $2 ~ /^lib/ { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing postgresql-15
for package in *.deb; do dpkg -x "$package" root; done
export LD_LIBRARY_PATH="$dir/root/usr/lib/x86_64-linux-gnu"
mkdir data
as_user=
if [ "$(id -u)" = 0 ]; then # PostgreSQL does not run as root.
  chmod 755 .
  chown 65534 data
  as_user="setpriv --reuid=65534 --regid=65534 --clear-groups"
fi
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
$as_user root/usr/lib/postgresql/15/bin/initdb --no-sync --no-locale -A trust -U postgres data >/dev/null
$as_user root/usr/lib/postgresql/15/bin/postgres -D data -h 127.0.0.1 -p "$port" -k '' 2>server.log &
server=$!
sleep 2

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const { MikroORM } = require("@medusajs/framework/mikro-orm/postgresql");
const { InMemoryLockingProvider } = require("./node_modules/@medusajs/locking/dist/providers/in-memory.js");
const [PostgresProvider] = require("@medusajs/locking-postgres").default.services;
const succeeds = (promise) => promise.then(() => true, () => false);

// Each provider has its own pool, like a process. The table has the columns that the migration of the package creates.
async function connect() {
  const orm = await MikroORM.init({
    clientUrl: `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`,
    discovery: { warnWhenNoEntities: false },
  });
  await orm.em.execute("CREATE TABLE IF NOT EXISTS locking (id text PRIMARY KEY, owner_id text, expiration timestamptz)");
  return new PostgresProvider({ manager: orm.em.fork() });
}

async function observe(name, first, second) {
  await first.acquire("cart", { ownerId: "first" });
  const seen = {
    acquireWhileAcquired: await succeeds(second.acquire("cart", { ownerId: "second" })),
    executeWhileAcquired: await succeeds(second.execute("cart", async () => {}, { timeout: 1 })),
    acquireDuringJob: await first.execute("order", () => succeeds(second.acquire("order", { ownerId: "second" }))),
  };
  await first.acquire("stock", { ownerId: "first", expire: 1 });
  await sleep(2000);
  seen.acquireAfterExpiry = await succeeds(second.acquire("stock", { ownerId: "second" }));
  console.log(name, seen);
  return Object.values(seen).join();
}

async function run() {
  const memory = new InMemoryLockingProvider();
  const expected = await observe("in memory:", memory, memory);
  const seen = await observe("PostgreSQL:", await connect(), await connect());
  process.exit(expected === "false,false,false,true" && seen === "false,true,true,false" ? 0 : 1);
}
setInterval(() => {}, 1000); // The timer of the provider in memory does not keep the process alive.
run();
END
timeout 90 node try.cjs "$port"

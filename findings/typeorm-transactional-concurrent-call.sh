#!/bin/sh
# Software:  typeorm-transactional 0.5.0, typeorm 0.3.31, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  The statements of a transactional function belong to its transaction, and `REQUIRES_NEW` gives the called
#            function a separate one (README). The storage driver only selects how the context is passed on.
# Seen:      A transaction writes an order while an audit function with `REQUIRES_NEW` runs, awaits both with
#            `Promise.all`, and rolls back. With `StorageDriver.AUTO`, as in an example of the README, the order is
#            committed. With `StorageDriver.CLS_HOOKED` only the audit row is.
# Cause:     The driver for AsyncLocalStorage keeps one stack of contexts for all calls within a transaction. The top of
#            the stack also applies to the caller, so the order is written in the audit's transaction.
# Hurts:     Writes survive the rollback of their transaction, depending on the timing of a concurrent call.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund typeorm-transactional@0.5.0 typeorm@0.3.31 pg@8.23.1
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
const { DataSource } = require("typeorm");
const library = require("typeorm-transactional");

const { Propagation, StorageDriver, runInTransaction } = library;
library.initializeTransactionalContext({ storageDriver: StorageDriver[process.argv[3]] });
const db = new DataSource({ type: "postgres", url: `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres` });
library.addTransactionalDataSource(db);

async function audit() {
  await db.query("INSERT INTO items VALUES ('audit')");
  await sleep(2000);
}
async function order() {
  await sleep(1000);
  await db.query("INSERT INTO items VALUES ('order')");
}
async function run() {
  await db.initialize();
  await db.query("DROP TABLE IF EXISTS items; CREATE TABLE items (name text)");
  const failure = new Error("the outer transaction fails");
  await runInTransaction(async () => {
    await Promise.all([order(), runInTransaction(audit, { propagation: Propagation.REQUIRES_NEW })]);
    throw failure;
  }).catch((error) => {
    if (error !== failure) throw error;
  });
  console.log((await db.query("SELECT name FROM items ORDER BY name")).map(({ name }) => name).join());
  await db.destroy();
}
run();
END
hooked=$(timeout 60 node try.cjs "$port" CLS_HOOKED)
auto=$(timeout 60 node try.cjs "$port" AUTO)
echo "rows after the rollback with CLS_HOOKED: $hooked"
echo "rows after the rollback with AUTO: $auto"
test "$hooked" = audit && test "$auto" = audit,order

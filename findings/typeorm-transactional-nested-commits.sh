#!/bin/sh
# Software:  typeorm-transactional 0.5.0, typeorm 0.3.31, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  With `Propagation.NESTED` a function runs in a transaction nested in the current one (README). It reads the
#            writes of the outer transaction, and a rollback of the outer transaction includes its writes.
# Seen:      The nested function does not find the row of the outer transaction. Its own row remains after the outer
#            transaction has rolled back. A nested `transaction` of TypeORM itself is right in both respects.
# Cause:     `NESTED` does the same as `REQUIRES_NEW`: it starts a transaction on another connection, not a savepoint.
# Hurts:     A unit of work that has failed is committed in part.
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
const { DataSource } = require("typeorm");
const library = require("typeorm-transactional");

const { Propagation, runInTransaction } = library;
library.initializeTransactionalContext();
const db = new DataSource({ type: "postgres", url: `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres` });
library.addTransactionalDataSource(db);
const names = async (manager) => (await manager.query("SELECT name FROM items")).map(({ name }) => name);

async function rollBack(outer, nested) {
  let nestedReads;
  const failure = new Error("the outer transaction fails");
  await outer(async (manager) => {
    await manager.query("INSERT INTO items VALUES ('outer')");
    await nested(manager, async (inner) => {
      nestedReads = await names(inner);
      await inner.query("INSERT INTO items VALUES ('nested')");
    });
    throw failure;
  }).catch((error) => {
    if (error !== failure) throw error;
  });
  return { nestedReads, afterRollback: await names(db) };
}
async function run() {
  await db.initialize();
  await db.query("CREATE TABLE items (name text)");
  const plain = await rollBack(
    (work) => db.transaction(work),
    (manager, work) => manager.transaction(work),
  );
  const nested = await rollBack(
    (work) => runInTransaction(() => work(db)),
    (_, work) => runInTransaction(() => work(db), { propagation: Propagation.NESTED }),
  );
  console.log({ TypeORM: plain, "Propagation.NESTED": nested });
  const summary = [plain, nested].map((seen) => `${seen.nestedReads}/${seen.afterRollback}`).join(" ");
  process.exit(summary === "outer/ /nested" ? 0 : 1);
}
run();
END
timeout 60 node try.cjs "$port"

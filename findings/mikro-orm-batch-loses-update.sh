#!/bin/sh
# Software:  @mikro-orm/core 6.6.17, @mikro-orm/postgresql 6.6.17 (npm), PostgreSQL 15 (Debian 12)
# Expected:  If an entity has a version property and its row has changed since it was read, `flush` throws and the
#            transaction is rolled back (documentation, "Transactions and Concurrency").
# Seen:      Two transactions read an account with 100 and move 10 from it to another account. The second flushes before
#            the first commits. Both commit, and the balances are 90 and 10 instead of 80 and 20. With
#            `useBatchUpdates: false`, or if only one account changes, the second is rejected.
# Cause:     Changes to several entities of one type become one UPDATE. Its condition has only the primary keys; the
#            versions are checked before it, by a SELECT that takes no locks.
# Hurts:     Updates are lost in spite of optimistic locking as soon as a flush changes two rows of a table.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @mikro-orm/core@6.6.17 @mikro-orm/postgresql@6.6.17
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
const { EntitySchema, MikroORM } = require("@mikro-orm/postgresql");

const Account = new EntitySchema({
  name: "Account",
  properties: {
    id: { type: "number", primary: true },
    balance: { type: "number" },
    version: { type: "number", version: true },
  },
});
const clientUrl = `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const accounts = (em) => em.findAll(Account, { orderBy: { id: "asc" } });
const waiting = "SELECT 1 FROM pg_locks WHERE NOT granted";

async function race(label, options, change) {
  const orm = await MikroORM.init({ entities: [Account], clientUrl, ...options });
  await orm.schema.refreshDatabase();
  await orm.em.fork().insertMany(Account, [{ id: 1, balance: 100 }, { id: 2, balance: 0 }]);
  let second;
  await orm.em.fork().transactional(async (first) => {
    change(await accounts(first));
    await first.flush();
    second = orm.em
      .fork()
      .transactional(async (em) => change(await accounts(em)))
      .then(() => "committed", (error) => error.name);
    // The first transaction commits when the UPDATE of the second has reached the server.
    while ((await first.execute(waiting)).length === 0) await sleep(20);
  });
  const seen = `${await second} ${(await accounts(orm.em.fork())).map(({ balance }) => balance)}`;
  console.log(`${label}: second transaction and balances: ${seen}`);
  await orm.close();
  return seen;
}
function withdraw([from]) {
  from.balance -= 10;
}
function transfer([from, to]) {
  from.balance -= 10;
  to.balance += 10;
}
async function run() {
  const seen = [
    await race("one account", {}, withdraw),
    await race("two accounts, no batches", { useBatchUpdates: false }, transfer),
    await race("two accounts", {}, transfer),
  ];
  process.exit(seen.join("; ") === "OptimisticLockError 90,0; OptimisticLockError 90,10; committed 90,10" ? 0 : 1);
}
run();
END
timeout 60 node try.cjs "$port"

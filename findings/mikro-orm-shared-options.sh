#!/bin/sh
# Software:  @mikro-orm/core 6.6.17, @mikro-orm/postgresql 6.6.17 (npm), PostgreSQL 15 (Debian 12)
# Expected:  `transactional` creates a savepoint if a transaction is active, and otherwise a transaction. Separate forks
#            of the EntityManager are isolated from each other (comment of `transactional`).
# Seen:      Two requests, each with its own fork, call a function that passes a constant with an isolation level to
#            `transactional`. The first calls it within a transaction, the second outside any. The call of the second
#            succeeds, but its row disappears when the first rolls back. With a copy of the constant the row remains.
# Cause:     `transactional` stores the current transaction in the caller's options, as `ctx`. Later calls with that
#            object become savepoints in the stored transaction.
# Hurts:     A write that was reported as committed is undone by the failure of an unrelated request.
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
const { EntitySchema, IsolationLevel, MikroORM } = require("@mikro-orm/postgresql");

const Payment = new EntitySchema({ name: "Payment", properties: { id: { type: "string", primary: true } } });
const options = { isolationLevel: IsolationLevel.READ_COMMITTED };

async function requests(orm, label, getOptions) {
  await orm.schema.refreshDatabase();
  const pay = (em, id) => em.transactional((inner) => inner.insert(Payment, { id }), getOptions());
  const failure = new Error("the first request fails");
  const [paid, resumed] = [{}, {}];
  for (const signal of [paid, resumed]) signal.promise = new Promise((resolve) => (signal.resolve = resolve));
  const first = orm.em.fork().transactional(async (em) => {
    await pay(em, "first");
    paid.resolve();
    await resumed.promise;
    throw failure;
  });
  await paid.promise;
  await pay(orm.em.fork(), "second");
  resumed.resolve();
  await first.catch((error) => {
    if (error !== failure) throw error;
  });
  const rows = (await orm.em.fork().findAll(Payment)).map(({ id }) => id);
  console.log(`${label}: the second request succeeded, the first rolled back, rows:`, rows);
  return rows.join();
}
async function run() {
  const clientUrl = `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`;
  const orm = await MikroORM.init({ entities: [Payment], clientUrl });
  const copied = await requests(orm, "copies of the options", () => ({ ...options }));
  const shared = await requests(orm, "one object", () => options);
  process.exit(copied === "second" && shared === "" ? 0 : 1);
}
run();
END
timeout 60 node try.cjs "$port"

#!/bin/sh
# Software:  @mikro-orm/core 6.6.17, @mikro-orm/postgresql 6.6.17 (npm), PostgreSQL 15 (Debian 12)
# Expected:  The changes of a transaction reach the parent EntityManager, also with `clear: true` (comment of
#            `transactional`). The flush mode decides when changes are written, not which.
# Seen:      A request reads a balance of 100, and a transaction with `clear: true` commits 90. With `FlushMode.COMMIT`
#            the request's entity still has 100, and its next `flush` writes 100 back. With `FlushMode.AUTO` 90 remains.
# Cause:     The parent's entity gets the new state for comparison, but new values only in properties that have accessors
#            for change tracking. Without these the old value looks like a change by the application.
# Hurts:     A committed withdrawal is undone by a later flush, although the application has not assigned the balance.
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
const { EntitySchema, FlushMode, MikroORM } = require("@mikro-orm/postgresql");

async function withdraw(flushMode) {
  const Account = new EntitySchema({
    name: "Account",
    properties: { id: { type: "number", primary: true }, balance: { type: "number" } },
  });
  const clientUrl = `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`;
  const orm = await MikroORM.init({ entities: [Account], clientUrl, flushMode });
  await orm.schema.refreshDatabase();
  await orm.em.fork().insert(Account, { id: 1, balance: 100 });
  const stored = async () => (await orm.em.fork().findOneOrFail(Account, 1)).balance;

  const request = orm.em.fork();
  const account = await request.findOneOrFail(Account, 1);
  await request.transactional(
    async (em) => {
      (await em.findOneOrFail(Account, 1)).balance -= 10;
    },
    { clear: true },
  );
  const seen = { committed: await stored(), entity: account.balance };
  await request.flush();
  seen.afterFlush = await stored();
  console.log(`flush mode ${flushMode}:`, seen);
  await orm.close();
  return Object.values(seen).join();
}
async function run() {
  const auto = await withdraw(FlushMode.AUTO);
  const commit = await withdraw(FlushMode.COMMIT);
  process.exit(auto === "90,90,90" && commit === "90,100,100" ? 0 : 1);
}
run();
END
timeout 60 node try.cjs "$port"

#!/bin/sh
# Software:  pg-logical-replication 2.5.0, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A consumer acknowledges each message after it has processed it. After a restart PostgreSQL sends all
#            transactions that were not acknowledged (README).
# Seen:      Two concurrent transactions commit one directly after the other. The consumer acknowledges the first and
#            stops. Its successor never receives the second. If the two did not overlap, it does.
# Cause:     `acknowledge` adds 1 to the position. The position of a commit message is already the end of its record,
#            where the next record starts. If that is a commit too, PostgreSQL regards it as confirmed.
# Hurts:     Under concurrent load a restart of an outbox relay or of a change feed can skip a whole transaction,
#            without an error. Tests with one writing connection pass.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund pg-logical-replication@2.5.0 pg@8.23.1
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
$as_user root/usr/lib/postgresql/15/bin/postgres -D data -h 127.0.0.1 -p "$port" -k '' -c wal_level=logical 2>server.log &
server=$!
sleep 2

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const { Client } = require("pg");
const { LogicalReplicationService, PgoutputPlugin } = require("pg-logical-replication");

const address = { host: "127.0.0.1", port: Number(process.argv[2]), user: "postgres" };
/** Processes and acknowledges messages up to the given number of commits. Returns the processed rows. */
async function consume(slot, commits) {
  const service = new LogicalReplicationService(address, { acknowledge: { auto: false, timeoutSeconds: 0 } });
  const rows = [];
  service.on("data", (lsn, message) => {
    if (commits === 0) return;
    if (message.tag === "insert") rows.push(message.new.name);
    if (message.tag === "commit") commits--;
    service.acknowledge(lsn);
  });
  service.subscribe(new PgoutputPlugin({ protoVersion: 1, publicationNames: ["everything"] }), slot);
  await sleep(2000);
  await service.stop();
  await sleep(500);
  return rows;
}
async function main() {
  const [a, b] = [new Client(address), new Client(address)];
  await Promise.all([a.connect(), b.connect()]);
  await a.query("CREATE TABLE orders (name text); CREATE PUBLICATION everything FOR ALL TABLES");
  const seen = {};
  for (const slot of ["sequential", "overlapping"]) {
    await a.query("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", [slot]);
    await a.query("BEGIN; INSERT INTO orders VALUES ('first')");
    if (slot === "sequential") await a.query("COMMIT");
    await b.query("BEGIN; INSERT INTO orders VALUES ('second')");
    if (slot === "overlapping") await a.query("COMMIT");
    await b.query("COMMIT");
    await a.query("INSERT INTO orders VALUES ('third')");
    seen[slot] = `${await consume(slot, 1)}, restart, ${await consume(slot, Infinity)}`;
  }
  console.log(seen);
  return seen.sequential === "first, restart, second,third" && seen.overlapping === "first, restart, third";
}
main().then((same) => process.exit(same ? 0 : 1));
END
timeout 60 node try.cjs "$port"

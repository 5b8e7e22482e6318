#!/bin/sh
# Software:  pg-logical-replication 2.5.0, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  With `acknowledge: { auto: false }` only the application advances the slot. The README states that the
#            periodic status message (`timeoutSeconds`, 10 by default) then leaves the flush position unchanged.
# Seen:      A consumer receives a row and never acknowledges it. Its successor does not receive the row. With
#            `timeoutSeconds: 0` it does.
# Cause:     The timer acknowledges the last received position without a look at `auto`.
# Hurts:     Changes that the handler could not deliver, because a broker was down for example, are lost for good.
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
async function countRows(slot, acknowledge) {
  const service = new LogicalReplicationService(address, { acknowledge });
  let rows = 0;
  service.on("data", (_, message) => message.tag === "insert" && rows++);
  service.subscribe(new PgoutputPlugin({ protoVersion: 1, publicationNames: ["everything"] }), slot);
  await sleep(3000);
  await service.stop();
  await sleep(500);
  return rows;
}
async function main() {
  const client = new Client(address);
  await client.connect();
  await client.query("CREATE TABLE orders (name text); CREATE PUBLICATION everything FOR ALL TABLES");
  const seen = [];
  for (const options of [{ auto: false, timeoutSeconds: 0 }, { auto: false }]) {
    const slot = `slot_${seen.length}`;
    await client.query("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", [slot]);
    await client.query("INSERT INTO orders VALUES ('first')");
    const [before, after] = [await countRows(slot, options), await countRows(slot, options)];
    console.log(options, `rows before the restart: ${before}, after it: ${after}`);
    seen.push(before, after);
  }
  return seen.join() === "1,1,1,0";
}
main().then((same) => process.exit(same ? 0 : 1));
END
timeout 60 node try.cjs "$port"

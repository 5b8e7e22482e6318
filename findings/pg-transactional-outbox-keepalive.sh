#!/bin/sh
# Software:  pg-transactional-outbox 0.5.7, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  Each message of the outbox is delivered at least once (README). If its handler fails, it is retried.
# Seen:      The replication listener receives three messages. The handler is slow for the first and fails once for the
#            second. Normally all three are delivered. If the 30th second of a quiet period falls into the first call,
#            the second is not retried and the third is never handled, while a later message is delivered.
# Cause:     After half of `wal_sender_timeout` without a reply PostgreSQL sends a keepalive with its current position.
#            The listener acknowledges that position when the running handler ends, although messages before it still
#            wait for their turn. A retry reconnects, and the slot then starts after them.
# Hurts:     A slow and unreliable broker, which an outbox is for, makes messages stay in the table undelivered. They are
#            not marked as abandoned. The timeouts are the defaults, so this script takes over a minute.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund pg-transactional-outbox@0.5.7 pg@8.23.1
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

cat >try.mjs <<'END'
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import outbox from "pg-transactional-outbox";

const connection = { host: "127.0.0.1", port: Number(process.argv[2]), user: "postgres", database: "postgres" };
const pool = new pg.Pool(connection);
const logger = outbox.getDisabledLogger();
async function run(table, quietMs) {
  await pool.query(outbox.DatabaseSetup.dropAndCreateTable({ outboxOrInbox: "outbox", schema: "public", table }));
  await pool.query(`CREATE PUBLICATION ${table} FOR TABLE ${table} WITH (publish = 'insert')`);
  await pool.query("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", [table]);
  const settings = { dbSchema: "public", dbTable: table, dbPublication: table, dbReplicationSlot: table };
  const config = { outboxOrInbox: "outbox", dbListenerConfig: connection, settings };
  const store = outbox.initializeMessageStorage(config, logger);
  const send = (name) =>
    store({ id: randomUUID(), aggregateType: "order", aggregateId: name, messageType: "placed", payload: {} }, pool);

  const delivered = [];
  let failed = false;
  async function handle({ aggregateId: name }) {
    if (name === "first") await sleep(8000);
    if (name === "second" && !failed) {
      failed = true;
      throw new Error("the broker is unavailable");
    }
    delivered.push(name);
  }
  const [stop] = outbox.initializeReplicationMessageListener(config, { handle }, logger);
  await send("earlier");
  await sleep(quietMs);
  for (const name of ["first", "second", "third"]) await send(name);
  await sleep(12000);
  await send("later");
  await sleep(5000);
  await stop();
  const open = await pool.query(`SELECT FROM ${table} WHERE processed_at IS NULL AND abandoned_at IS NULL`);
  console.log(`after ${quietMs / 1000} s without messages: delivered ${delivered}; left in the table: ${open.rowCount}`);
  return delivered.join();
}
const busy = await run("busy", 1000);
const quiet = await run("quiet", 26000);
process.exit(busy === "earlier,first,second,third,later" && quiet === "earlier,first,later" ? 0 : 1);
END
timeout 120 node try.mjs "$port"

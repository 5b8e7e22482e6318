#!/bin/sh
# Software:  @wataruoguchi/emmett-event-store-kysely 2.3.3, kysely 0.28.21 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A consumer stores its position under `consumerName` (type declarations), and continues there after a restart.
# Seen:      With the tables of the migration that the README refers to, each new start delivers all events again. `start`
#            and `stop` succeed, and the only sign is an entry in the log.
# Cause:     The consumer reads and writes a column `consumer_name`, which the table `subscriptions` does not have. It
#            catches both errors and starts at position 0.
# Hurts:     Each deployment repeats the effects of the whole history, such as the mails for all past orders.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @wataruoguchi/emmett-event-store-kysely@2.3.3 @event-driven-io/emmett@0.42.0 kysely@0.28.21 pg@8.23.1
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

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { createKyselyEventStoreConsumer, getKyselyEventStore } from "@wataruoguchi/emmett-event-store-kysely";
import { Kysely, PostgresDialect } from "kysely";
import pg from "pg";

const pool = new pg.Pool({ host: "127.0.0.1", port: Number(process.argv[2]), user: "postgres" });
// The columns and keys of the migration that the README refers to.
await pool.query(`
  create table streams (stream_id text, stream_position bigint, partition text, stream_type text, stream_metadata jsonb,
    is_archived boolean, primary key (stream_id, partition, is_archived));
  create table messages (stream_id text, stream_position bigint, partition text, message_kind char, message_data jsonb,
    message_metadata jsonb, message_schema_version text, message_type text, message_id text, is_archived boolean,
    global_position bigserial, created timestamptz, primary key (stream_id, stream_position, partition, is_archived));
  create table subscriptions (subscription_id text, version integer default 1, partition text, last_processed_position bigint,
    primary key (subscription_id, partition, version))`);
const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
const logged = new Set();
const logger = { info() {}, error: ({ error }) => logged.add(error.message) };
const store = getKyselyEventStore({ db, logger });

async function run(order) {
  await store.appendToStream(`order-${order}`, [{ type: "ordered", data: { order } }]);
  const handled = [];
  const consumer = createKyselyEventStoreConsumer({ db, logger, consumerName: "mails" });
  consumer.subscribe(({ data }) => void handled.push(data.order), "ordered");
  await consumer.start();
  await sleep(2500);
  await consumer.stop();
  return handled;
}
const seen = [await run(1), await run(2), await run(3)];
console.log({ handledInEachRun: seen, logged });
process.exit(seen.join(" ") === "1 1,2 1,2,3" && [...logged].every((message) => message.includes("consumer_name")) ? 0 : 1);
END
timeout 60 node try.mjs "$port"

#!/bin/sh
# Software:  @wataruoguchi/emmett-event-store-kysely 2.3.3, kysely 0.28.21 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A consumer processes events by their global position (its documentation): without a failure each once, and in
#            order.
# Seen:      With the default settings and a handler that takes 300 ms, ten events cause more than ten calls. Several calls
#            run at the same time, and the first event is handled again after later ones. A handler of 10 ms gets each event
#            once.
# Cause:     A timer starts a poll every second, also while the previous batch runs. The position advances only at the end
#            of a batch.
# Hurts:     A batch that takes longer than the interval repeats its effects, and old events overwrite the results of newer
#            ones. For a full batch of 100 events, more than 10 ms per event is enough.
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
const logger = { info() {}, error() {} };
const events = Array.from({ length: 10 }, (_, number) => ({ type: "changed", data: { number } }));
await getKyselyEventStore({ db, logger }).appendToStream("price", events);

async function consume(handlerMs) {
  const handled = [];
  let [running, concurrent] = [0, 0];
  const consumer = createKyselyEventStoreConsumer({ db, logger, consumerName: `handler-${handlerMs}` });
  consumer.subscribeToAll(async ({ data }) => {
    concurrent = Math.max(concurrent, ++running);
    handled.push(await sleep(handlerMs, data.number));
    running--;
  });
  await consumer.start();
  await sleep(9000);
  await consumer.stop();
  console.log({ handlerMs, concurrent, handled: handled.join(" ") });
  return { concurrent, handled };
}
const [fast, slow] = [await consume(10), await consume(300)];
const reordered = slow.handled.lastIndexOf(0) > slow.handled.indexOf(1);
process.exit(fast.handled.join("") === "0123456789" && slow.handled.length > 10 && slow.concurrent > 1 && reordered ? 0 : 1);
END
timeout 60 node try.mjs "$port"

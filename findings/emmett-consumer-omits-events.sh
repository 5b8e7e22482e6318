#!/bin/sh
# Software:  @event-driven-io/emmett-postgresql 0.42.0 (npm), an event store; PostgreSQL 15 (Debian 12)
# Expected:  A consumer that starts at the beginning passes each stored event to its reactor. Its checkpoint only
#            prevents that an event is handled again.
# Seen:      Eight writers append one event each to 800 streams, and all appends succeed. A consumer that is started
#            afterwards omits some events (the number varies), without an error. With one writer it handles all 800.
# Cause:     Events are read in the order of their transaction ids, but the checkpoint is the global position. Concurrent
#            appends get the two numbers in different orders, and an event below the checkpoint counts as handled.
# Hurts:     Under concurrent load some orders never reach the reactor that ships them. A replay omits them again,
#            and tests with one writer pass.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @event-driven-io/emmett-postgresql@0.42.0 pg@8.23.1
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
import { getPostgreSQLEventStore } from "@event-driven-io/emmett-postgresql";
import pg from "pg";

const server = `postgres://postgres@127.0.0.1:${process.argv[2]}`;
const admin = new pg.Client(`${server}/postgres`);
await admin.connect();
async function consume(store, processorId) {
  const handled = new Set();
  const consumer = store.consumer({ stopWhen: { noMessagesLeft: true } });
  consumer.reactor({ processorId, eachMessage: (event) => void handled.add(event.data.order) });
  await consumer.start();
  return handled.size;
}
async function run(writers) {
  await admin.query(`CREATE DATABASE shop${writers}`);
  const store = getPostgreSQLEventStore(`${server}/shop${writers}`);
  await store.schema.migrate();
  let next = 0;
  async function write() {
    while (next < 800) {
      const order = next++;
      await store.appendToStream(`order-${order}`, [{ type: "Placed", data: { order } }]);
    }
  }
  await Promise.all(Array.from({ length: writers }, write));
  let stored = 0;
  for (let order = 0; order < 800; order++) stored += (await store.readStream(`order-${order}`)).events.length;
  const seen = { stored, handled: await consume(store, "shipping"), replayed: await consume(store, "replay") };
  console.log(`writers: ${writers},`, seen);
  return seen;
}
const one = await run(1);
const eight = await run(8);
const omitted = eight.stored === 800 && eight.handled < 800 && eight.replayed === eight.handled;
process.exit(one.handled === 800 && omitted ? 0 : 1);
END
timeout 120 node try.mjs "$port"

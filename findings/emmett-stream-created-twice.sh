#!/bin/sh
# Software:  @event-driven-io/emmett-postgresql 0.42.0, @event-driven-io/emmett 0.42.0 (npm), PostgreSQL 15 (Debian 12)
# Expected:  `appendToStream` checks `expectedStreamVersion` (Emmett's reference, "Event Store"). Its type includes
#            STREAM_DOES_NOT_EXIST and STREAM_EXISTS, and the store in memory enforces both.
# Seen:      With PostgreSQL a second append with STREAM_DOES_NOT_EXIST succeeds, and also reports `createdNewStream`.
#            An append with STREAM_EXISTS creates a missing stream. The version 0n is enforced.
# Cause:     Both constants are passed to the database as "no expected version".
# Hurts:     A stream that reserves something unique, such as a seat, is created for two requests. Tests with the store
#            in memory pass.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @event-driven-io/emmett-postgresql@0.42.0 @event-driven-io/emmett@0.42.0 pg@8.23.1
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
import { getInMemoryEventStore, STREAM_DOES_NOT_EXIST, STREAM_EXISTS } from "@event-driven-io/emmett";
import { getPostgreSQLEventStore } from "@event-driven-io/emmett-postgresql";

async function reserve(label, store) {
  const seen = [];
  for (const [stream, expectedStreamVersion] of [
    ["seat-1", STREAM_DOES_NOT_EXIST],
    ["seat-1", STREAM_DOES_NOT_EXIST],
    ["seat-1", 0n],
    ["seat-2", STREAM_EXISTS],
  ]) {
    const outcome = await store.appendToStream(stream, [{ type: "reserved", data: {} }], { expectedStreamVersion }).then(
      ({ createdNewStream }) => (createdNewStream ? "created" : "appended"),
      (error) => (error.errorCode === 412 ? "conflict" : error.message),
    );
    const { events } = await store.readStream(stream);
    console.log(`${label}: ${stream} with ${expectedStreamVersion}: ${outcome}, ${events.length} events`);
    seen.push(`${outcome} ${events.length}`);
  }
  return seen.join(", ");
}
const memory = await reserve("memory", getInMemoryEventStore());
const url = `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const postgres = await reserve("PostgreSQL", getPostgreSQLEventStore(url));
const right = memory === "created 1, conflict 1, conflict 1, conflict 0";
process.exit(right && postgres === "created 1, created 2, conflict 2, created 1" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

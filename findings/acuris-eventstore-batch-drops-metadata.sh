#!/bin/sh
# Software:  @acuris/eventstore-postgresql 3.0.1, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  `streamWriter` and `batchWriter` take the same type of event, with data and metadata, and store both.
# Seen:      An event that is written in a batch is read back without its metadata. `flush` succeeds.
# Cause:     The batch passes null to the database in place of the metadata.
# Hurts:     An import in batches loses the metadata of all events, such as their authors and correlation ids, without an
#            error.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @acuris/eventstore-postgresql@3.0.1 @acuris/eventstore-api@3.0.0 rxjs@7.8.2 pg@8.23.1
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
import { ConnectFromPool, PgEventSource } from "@acuris/eventstore-postgresql";
import { firstValueFrom } from "rxjs";

const provider = new ConnectFromPool({ host: "127.0.0.1", port: Number(process.argv[2]), user: "postgres" });
const store = new PgEventSource(provider, "events");
await store.manageSchema.create();

const events = [{ type: "opened", data: { balance: 5 }, metadata: { request: 17 } }];
const [single, batched] = ["single", "batched"].map((id) => ({ category: "account", id }));
await store.streamWriter.write(single, events);
const batch = store.batchWriter.begin();
await batch.write(batched, events);
await batch.flush();
await batch.close();

const seen = [];
for (const stream of [single, batched]) {
  const { event } = await firstValueFrom(store.streamReader.readStreamForwards(stream));
  seen.push(JSON.stringify(event.metadata ?? null));
  console.log(stream.id, { data: event.data, metadata: seen.at(-1) });
}
process.exit(`${seen}` === `{"request":17},null` ? 0 : 1);
END
timeout 60 node try.mjs "$port"

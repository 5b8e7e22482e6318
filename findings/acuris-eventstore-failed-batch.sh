#!/bin/sh
# Software:  @acuris/eventstore-postgresql 3.0.1, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A batch with a version conflict is rolled back, and later requests are not affected.
# Seen:      After a batch has been rejected and closed, the next write, to another stream, fails with "current transaction
#            is aborted". After a conflict of `streamWriter` it succeeds.
# Cause:     After an error `close` returns the connection to the pool without a rollback.
# Hurts:     Each ordinary conflict of a batch makes an unrelated request fail.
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

const provider = new ConnectFromPool({ host: "127.0.0.1", port: Number(process.argv[2]), user: "postgres" });
const store = new PgEventSource(provider, "events");
await store.manageSchema.create();

const events = [{ type: "opened", data: { balance: 5 } }];
const account = (id) => ({ category: "account", id });
const outcome = (request) => request.then(() => "written", (error) => error.message);
async function inBatch(...request) {
  const batch = store.batchWriter.begin();
  try {
    await batch.write(...request);
    await batch.flush();
  } finally {
    await batch.close();
  }
}
async function conflict(id, write) {
  await write(account(id), events);
  const stale = await outcome(write(account(id), events, -1));
  const unrelated = await outcome(store.streamWriter.write(account(`after-${id}`), events));
  console.log(id, { stale, unrelated });
  return stale !== "written" && unrelated;
}
const single = await conflict("single", (...request) => store.streamWriter.write(...request));
const batch = await conflict("batch", inBatch);
process.exit(single === "written" && /^current transaction is aborted/.test(batch) ? 0 : 1);
END
timeout 60 node try.mjs "$port"

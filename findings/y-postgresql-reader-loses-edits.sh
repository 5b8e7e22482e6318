#!/bin/sh
# Software:  y-postgresql 1.0.1, yjs 13.6.33, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  `getYDoc` returns the stored document, and merges its rows if there are more than `flushSize` (README).
#            An update that `storeUpdate` has confirmed stays in the document. The README has no limit of one process.
# Seen:      One instance stores 400 independent edits while a second one only loads the document, with default
#            options. All edits are confirmed, and some are missing afterwards. Without the reader none is missing.
# Cause:     The merge reads the rows, inserts their sum and deletes all rows with a smaller id, without a transaction.
#            That includes rows that were inserted after the read.
# Hurts:     A second server, an export or a search indexer destroys edits by reading. Yjs also withholds all later
#            edits of the same client, since they wait for the missing one.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund y-postgresql@1.0.1 yjs@13.6.33 pg@8.23.1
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
import { PostgresqlPersistence } from "y-postgresql";
import * as Y from "yjs";

const address = { host: "127.0.0.1", port: Number(process.argv[2]), user: "postgres" };
const writer = await PostgresqlPersistence.build(address);
const reader = await PostgresqlPersistence.build(address);
async function missingEdits(name, withReader) {
  let writing = true;
  const reading = (async () => {
    while (withReader && writing) await reader.getYDoc(name).then(() => sleep(20));
  })();
  let confirmed = 0;
  for (let index = 0; index < 400; index++) {
    const edit = new Y.Doc();
    edit.getMap("cells").set(`cell ${index}`, index);
    if (Number.isInteger(await writer.storeUpdate(name, Y.encodeStateAsUpdate(edit)))) confirmed++;
  }
  writing = false;
  await reading;
  const stored = (await writer.getYDoc(name)).getMap("cells").size;
  console.log(`${name}: ${confirmed} edits confirmed, ${stored} in the document`);
  return confirmed - stored;
}
const alone = await missingEdits("without a reader", false);
// The loss depends on timing, so there are up to five attempts.
let lost = 0;
for (let run = 1; run <= 5 && lost === 0; run++) lost = await missingEdits(`with a reader, run ${run}`, true);
process.exit(alone === 0 && lost > 0 ? 0 : 1);
END
timeout 120 node try.mjs "$port"

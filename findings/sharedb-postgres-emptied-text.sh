#!/bin/sh
# Software:  sharedb-postgres 5.0.1, sharedb 5.2.2, ot-text-unicode 4.0.0 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A database adapter returns the snapshot that was committed. A text document that has been emptied can be
#            edited again, as with ShareDB's database in memory.
# Seen:      After all text is deleted, a new client fetches `undefined` instead of "", and the server rejects the next
#            insertion.
# Cause:     `getSnapshot` replaces each falsy value of the column `data` with undefined.
# Hurts:     A user that selects all and deletes it makes the document uneditable for all users.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund sharedb-postgres@5.0.1 sharedb@5.2.2 ot-text-unicode@4.0.0 pg@8.23.1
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

cat >try.cjs <<'END'
const { readFileSync } = require("node:fs");
const { Pool } = require("pg");
const ShareDB = require("sharedb");
const PostgresDB = require("sharedb-postgres");
const { type } = require("ot-text-unicode");
ShareDB.types.register(type);
ShareDB.logger.setMethods({ info() {} });
const call = (doc, method, ...args) => new Promise((done) => doc[method](...args, (error) => done(error?.message ?? "ok")));

async function edit(name, db) {
  const backend = new ShareDB({ db });
  const open = () => backend.connect().get("notes", "shopping");
  const [writer, reader] = [open(), open()];
  const seen = { create: await call(writer, "create", "milk", type.uri) };
  seen.deleteAll = await call(writer, "submitOp", [{ d: 4 }]);
  await call(reader, "fetch");
  seen.fetched = reader.data;
  seen.insert = await call(writer, "submitOp", ["tea"]);
  await call(reader, "fetch");
  seen.fetchedAgain = reader.data;
  console.log(name, seen);
  return Object.values(seen).map(String).join();
}

async function run() {
  const options = { host: "127.0.0.1", port: Number(process.argv[2]), user: "postgres" };
  await new Pool(options).query(readFileSync("node_modules/sharedb-postgres/structure.sql", "utf8"));
  const expected = await edit("in memory:", new ShareDB.MemoryDB());
  const seen = await edit("PostgreSQL:", new PostgresDB(options));
  process.exit(expected === "ok,ok,,ok,tea" && seen === "ok,ok,undefined,Invalid document snapshot: undefined,undefined" ? 0 : 1);
}
run();
END
timeout 60 node try.cjs "$port"

#!/bin/sh
# Software:  Sequelize 6.37.8, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A transaction that only reads and inserts rows of an ordinary table can be prepared for a two-phase commit.
# Seen:      After `findOrCreate` has inserted a row, PREPARE TRANSACTION fails with "cannot PREPARE a transaction that has
#            operated on temporary objects". It succeeds if the row was found, and after `findCreateFind`.
# Cause:     To catch a unique violation, Sequelize wraps the INSERT in a function that it creates in the schema pg_temp.
# Hurts:     The commit fails only for new rows, and blames temporary objects that the application has never made.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund sequelize@6.37.8 pg@8.23.1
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
$as_user root/usr/lib/postgresql/15/bin/postgres -D data -h 127.0.0.1 -p "$port" -k '' -c max_prepared_transactions=4 \
  2>server.log &
server=$!
until grep -q "ready to accept" server.log; do kill -0 "$server"; sleep 0.2; done

cat >try.mjs <<'END'
import { Sequelize } from "sequelize";

const db = new Sequelize(`postgres://postgres@127.0.0.1:${process.argv[2]}/postgres`, { logging: false });
const Item = await db.define("item", {}).sync();

async function prepareAfter(method, id) {
  await db.transaction(async (transaction) => {
    await Item[method]({ where: { id }, transaction });
    await db.query("PREPARE TRANSACTION 'branch'", { transaction });
  });
  await db.query("COMMIT PREPARED 'branch'");
  return "committed";
}

const alternative = await prepareAfter("findCreateFind", 1);
const found = await prepareAfter("findOrCreate", 1);
const created = await prepareAfter("findOrCreate", 2).catch((error) => error.message);
console.log({ alternative, found, created });
process.exit(/cannot PREPARE .* temporary objects/.test(created) ? 0 : 1);
END
timeout 60 node try.mjs "$port"

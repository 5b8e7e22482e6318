#!/bin/sh
# Software:  drizzle-orm 0.45.4, Knex 3.3.0, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  Of two nested transactions that are started together, the one that resolves keeps its row and the one that rejects
#            loses it. Knex does that: it runs them one after the other.
# Seen:      In Drizzle both outcomes are reported as expected and the outer transaction commits, but the table has neither row.
# Cause:     Drizzle names a savepoint by its depth and does not queue siblings. Their statements interleave on one connection, so
#            the rollback of one also undoes the insert of the other.
# Hurts:     `Promise.allSettled(items.map((item) => tx.transaction(…)))` loses writes that it reports as fulfilled.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund drizzle-orm@0.45.4 knex@3.3.0 pg@8.23.1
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
until grep -q "ready to accept" server.log; do kill -0 "$server"; sleep 0.2; done

cat >try.mjs <<'END'
import { drizzle } from "drizzle-orm/node-postgres";
import knex from "knex";
import pg from "pg";

const connection = `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const pool = new pg.Pool({ connectionString: connection });
await pool.query("CREATE TABLE items (name text)");

async function siblings(db, execute) {
  await pool.query("DELETE FROM items");
  const add = (outer, name) =>
    outer.transaction(async (inner) => {
      await execute(inner, `INSERT INTO items VALUES ('${name}')`);
      if (name === "bad") throw new Error("out of stock");
    });
  const results = await db.transaction((outer) => Promise.allSettled([add(outer, "bad"), add(outer, "good")]));
  const { rows } = await pool.query("SELECT name FROM items");
  return `${results.map(({ status }) => status)}: [${rows.map(({ name }) => name)}]`;
}
const seen = {
  drizzle: await siblings(drizzle({ client: pool }), (tx, sql) => tx.execute(sql)),
  knex: await siblings(knex({ client: "pg", connection }), (tx, sql) => tx.raw(sql)),
};
console.log(seen);
process.exit(seen.drizzle === "rejected,fulfilled: []" && seen.knex === "rejected,fulfilled: [good]" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

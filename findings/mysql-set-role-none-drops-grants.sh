#!/bin/sh
# Software:  MySQL 8.0.19 (conda-forge), with mysql2 3.26.1
# Expected:  SET ROLE NONE turns off the session's roles, and leaves the privileges that were granted to the user directly.
# Seen:      The user also loses its own privileges on the current database, even if no role was active. Resetting the connection
#            does not bring them back, but USE does.
# Hurts:     Pools that clear the role before they reuse a connection, which they must do because a reset keeps it. Every later
#            query on that connection is denied.
set -eu
dir=$(mktemp -d)
server=
trap 'kill "$server" 2>/dev/null; wait; rm -rf "$dir"' EXIT
micromamba create --yes --quiet --prefix "$dir/env" --channel conda-forge mysql-server=8.0.19
npm install --prefix "$dir" --no-audit --no-fund --loglevel=error mysql2@3.26.1 >/dev/null
mysqld() { exec "$dir/env/bin/mysqld" --no-defaults --user="$(id -un)" --datadir="$dir/data" "$@" 2>"$dir/log"; }
(mysqld --initialize-insecure)
mysqld --socket="$dir/socket" --skip-networking --mysqlx=OFF &
server=$!
until grep -qs "ready for connections" "$dir/log"; do kill -0 "$server" && sleep 0.2 || exit 1; done
cd "$dir"
node --input-type=module <<'JS'
import assert from "node:assert/strict";
import mysql from "mysql2/promise";

const root = await mysql.createConnection({ socketPath: "socket", user: "root" });
for (const sql of ["CREATE DATABASE shop", "CREATE TABLE shop.items (id int)", "CREATE USER app", "GRANT ALL ON shop.* TO app"]) {
  await root.query(sql);
}
const db = await mysql.createConnection({ socketPath: "socket", user: "app", database: "shop" });
const seen = [];
for (const step of ["DO 0", "SET ROLE NONE", "reset", "USE shop"]) {
  await (step === "reset" ? db.reset() : db.query(step));
  seen.push(await db.query("SELECT * FROM items").then(() => "allowed", ({ code }) => code));
  console.log(`after ${step}: ${seen.at(-1)}`);
}
await Promise.all([root.end(), db.end()]);
assert.deepEqual(seen, ["allowed", "ER_TABLEACCESS_DENIED_ERROR", "ER_TABLEACCESS_DENIED_ERROR", "allowed"]);
JS

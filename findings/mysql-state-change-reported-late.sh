#!/bin/sh
# Software:  MySQL 9.6.0 (conda-forge), with mysql2 3.26.1
# Expected:  With session_track_state_change, the answer to a statement that changes a variable has the flag
#            SERVER_SESSION_STATE_CHANGED. It is so for SET, and MariaDB does it for a stored function in a SELECT too.
# Seen:      If the statement returns rows, its answer lacks the flag. The flag comes with a later statement that has changed
#            nothing. An assignment with := is never reported.
# Hurts:     Poolers and proxies that share a session while the server reports no state in it. They hand the session to another
#            client, who then finds the first one's variables.
set -eu
dir=$(mktemp -d)
server=
trap 'kill "$server" 2>/dev/null; wait; rm -rf "$dir"' EXIT
micromamba create --yes --quiet --prefix "$dir/env" --channel conda-forge mysql-server=9.6.0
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

const db = await mysql.createConnection({ socketPath: "socket", user: "root" });
for (const sql of [
  "CREATE DATABASE shop",
  "USE shop",
  "CREATE FUNCTION enter() RETURNS int DETERMINISTIC BEGIN SET @tenant = 7; RETURN 1; END",
  "SET session_track_state_change = ON",
  "DO 0",
]) await db.query(sql);
const flags = [];
for (const sql of ["SET @a = 1", "DO 0", "SELECT enter()", "DO 0", "SELECT @b := 1", "DO 0"]) {
  await db.query(sql);
  flags.push((db.connection.serverStatus & 0x4000) !== 0);
  console.log(sql.padEnd(16), flags.at(-1) ? "state changed" : "");
}
await db.end();
assert.deepEqual(flags, [true, false, false, true, false, false]);
JS

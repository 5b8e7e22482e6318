#!/bin/sh
# Software:  Knex 3.3.0, mysql2 3.26.1 (npm), MariaDB 10.11 (Debian 12; MariaDB is installed if missing, needs root)
# Expected:  A nested transaction that fails is undone alone, so the outer one may catch its error and go on. If the outer one
#            cannot go on, it rejects. It never commits half of its writes.
# Seen:      The nested transaction is the victim of a deadlock. The outer one catches that and resolves. Its debit before the nested
#            one is lost and its credit afterwards is committed. Knex only logs that the transaction "was implicitly committed".
# Cause:     A deadlock rolls back the whole transaction. Knex ignores that the savepoint no longer exists, which it takes for the
#            effect of DDL, and sends the later statements with autocommit.
# Hurts:     An optional step in a savepoint, such as a statistic, can break the atomicity of the transaction around it.
set -eu
command -v mariadbd >/dev/null || apt-get install -y -qq 'mariadb-server-core=1:10.11.*' 'mariadb-client-core=1:10.11.*'
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund knex@3.3.0 mysql2@3.26.1
mariadb-install-db --no-defaults --user="$(id -un)" --datadir="$dir/data" \
  --auth-root-authentication-method=normal --skip-test-db >/dev/null
mariadbd --no-defaults --user="$(id -un)" --datadir="$dir/data" --socket="$dir/socket" --skip-networking 2>log &
server=$!
sql() { mariadb --no-defaults --socket="$dir/socket" --user=root --execute="$1"; }
until sql "SELECT 1" >/dev/null 2>&1; do kill -0 "$server"; sleep 0.2; done
sql "CREATE DATABASE bank; USE bank; CREATE TABLE account (id int PRIMARY KEY, balance int); CREATE TABLE log (id int)"
sql "INSERT INTO bank.account VALUES (1, 100), (2, 100), (3, 0)"

cat >try.mjs <<'END'
import knex from "knex";

const warnings = [];
const connection = { socketPath: process.argv[2], user: "root", database: "bank" };
const db = knex({ client: "mysql2", connection, log: { warn: (text) => warnings.push(text) } });
const add = (trx, id, amount) => trx("account").where({ id }).increment("balance", amount);

// The server rolls back the smaller of two transactions.
const rival = await db.transaction();
await rival("log").insert(Array.from({ length: 50 }, (_, id) => ({ id })));
await add(rival, 3, 1);
let caught;
await db.transaction(async (trx) => {
  await add(trx, 1, -30);
  const rivalEnds = add(rival, 1, 1).then(() => rival.rollback());
  await trx.transaction((nested) => add(nested, 3, 1)).catch((error) => (caught = error.code));
  await rivalEnds;
  await add(trx, 2, 30);
});
const balances = (await db("account").whereIn("id", [1, 2]).orderBy("id").pluck("balance")).join();
console.log({ caught, balances, warnings });
process.exit(caught === "ER_LOCK_DEADLOCK" && balances === "100,130" && /implicitly committed/.test(warnings) ? 0 : 1);
END
timeout 60 node try.mjs "$dir/socket"

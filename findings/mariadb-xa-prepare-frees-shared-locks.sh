#!/bin/sh
# Software:  MariaDB 10.11 (Debian 12), InnoDB
# Expected:  A prepared XA transaction keeps all its locks until it is committed or rolled back, as it does in MySQL 8.4.
# Seen:      At REPEATABLE READ, XA PREPARE frees the transaction's shared locks and gap locks. Only its exclusive locks on existing
#            rows stay. At SERIALIZABLE it keeps them all.
# Hurts:     Two-phase commit in which a lock in MariaDB guards a write in another database, such as a foreign key across databases:
#            another transaction gets the lock before that write is visible.
set -eu
command -v mariadbd >/dev/null || apt-get install -y -qq 'mariadb-server-core=1:10.11.*' 'mariadb-client-core=1:10.11.*'
dir=$(mktemp -d)
server=
trap 'kill "$server" 2>/dev/null; wait; rm -rf "$dir"' EXIT
mariadb-install-db --no-defaults --user="$(id -un)" --datadir="$dir/data" --auth-root-authentication-method=normal --skip-test-db >/dev/null
mariadbd --no-defaults --user="$(id -un)" --datadir="$dir/data" --socket="$dir/socket" --skip-networking 2>"$dir/log" &
server=$!
sql() { mariadb --no-defaults --socket="$dir/socket" --user=root --execute="$1" 2>&1; }
until sql "SELECT 1" >/dev/null; do sleep 0.2; done
sql "SELECT version()"
sql "CREATE DATABASE shop; USE shop; CREATE TABLE products (id int PRIMARY KEY); CREATE TABLE audit (id int); INSERT INTO products VALUES (10), (20)"

# Prepares a transaction at the level $1 that has read with $2, and says whether another one can then run $3.
probe() {
  sql "USE shop; SET TRANSACTION ISOLATION LEVEL $1; XA START 'order'; SELECT * FROM products WHERE $2; INSERT INTO audit VALUES (1); XA END 'order'; XA PREPARE 'order'" >/dev/null
  if sql "USE shop; SET innodb_lock_wait_timeout = 1; BEGIN; $3; ROLLBACK" >/dev/null; then echo free; else echo held; fi
  sql "XA ROLLBACK 'order'"
}
seen=
for level in "REPEATABLE READ" SERIALIZABLE; do
  exclusive=$(probe "$level" "id = 10 FOR UPDATE" "DELETE FROM products WHERE id = 10")
  shared=$(probe "$level" "id = 10 LOCK IN SHARE MODE" "DELETE FROM products WHERE id = 10")
  gap=$(probe "$level" "id = 15 FOR UPDATE" "INSERT INTO products VALUES (15)")
  echo "$level: exclusive lock $exclusive, shared lock $shared, gap lock $gap"
  seen="$seen $exclusive $shared $gap"
done
[ "$seen" = " held free free held held held" ]

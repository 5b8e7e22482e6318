#!/bin/sh
# Software:  MariaDB 10.11 (Debian 12), InnoDB
# Expected:  A deletion by primary keys locks the rows with these keys, so it does not wait for a row with another key that a
#            prepared XA transaction has inserted. It is so for a few keys.
# Seen:      For 30 of 100 rows the optimizer chooses a scan of the table, which also locks the other rows: the deletion ends with
#            "Lock wait timeout exceeded" while the prepared transaction waits for its coordinator.
# Hurts:     Jobs that remove old rows in batches by key stop while any distributed transaction is in doubt, and their locks stop
#            others. Deletions of one key each do not wait.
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
sql "CREATE DATABASE shop"
sql "USE shop; CREATE TABLE orders (id int PRIMARY KEY) ENGINE=InnoDB; INSERT INTO orders SELECT seq FROM seq_1_to_100"
sql "XA START 'payment'; INSERT INTO shop.orders VALUES (1000); XA END 'payment'; XA PREPARE 'payment'"

delete() {
  keys=$(seq -s, "$1" "$2")
  sql "SET innodb_lock_wait_timeout = 1; DELETE FROM shop.orders WHERE id IN ($keys); SELECT row_count() AS deleted" || true
}
few=$(delete 1 10)
many=$(delete 11 40)
printf '10 rows by key: %s\n30 rows by key: %s\n' "$few" "$many"
echo "$few" | grep -q 10 && echo "$many" | grep -q "Lock wait timeout exceeded"

#!/bin/sh
# Software:  MariaDB 10.11 (Debian 12), InnoDB, with a binary log, sync_binlog=1 and innodb_flush_log_at_trx_commit=1
# Expected:  An acknowledged XA COMMIT ... ONE PHASE is as durable as a COMMIT, and never leaves a prepared transaction.
# Seen:      If the server is killed right after the answer, the row is missing after the restart, and XA RECOVER lists the
#            transaction as prepared (3 of 3 in 10.11.19). After COMMIT, or XA PREPARE and XA COMMIT, the row is there.
# Hurts:     Transaction managers that commit a single resource in one phase. They keep no record of such a transaction, so its
#            rows stay locked, and a rollback by their recovery would undo an acknowledged commit.
set -eu
dir=$(mktemp -d)
server=
trap 'kill "$server" 2>/dev/null; wait; rm -rf "$dir"' EXIT
cd "$dir"
# MariaDB and the libraries that this machine lacks, unpacked here instead of installed.
set -- 'mariadb-server-core=1:10.11.*' 'mariadb-client-core=1:10.11.*'
missing=$(apt-get install -s --no-install-recommends "$@" | awk '/^Inst/ && $2 ~ /^lib/ { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing "$@"
for package in *.deb; do dpkg -x "$package" root; done
export LD_LIBRARY_PATH="$dir/root/usr/lib/x86_64-linux-gnu" PATH="$dir/root/usr/bin:$dir/root/usr/sbin:$PATH"
mariadb-install-db --no-defaults --basedir="$dir/root/usr" --user="$(id -un)" --datadir="$dir/data" --auth-root-authentication-method=normal --skip-test-db >/dev/null
sql() { mariadb --no-defaults --socket="$dir/socket" --user=root --skip-column-names --execute="$1"; }
start() {
  mariadbd --no-defaults --basedir="$dir/root/usr" --user="$(id -un)" --datadir="$dir/data" --socket="$dir/socket" --skip-networking \
    --log-bin=log --server-id=1 --sync-binlog=1 --innodb-flush-log-at-trx-commit=1 2>>"$dir/log" &
  server=$!
  until sql "DO 1" 2>/dev/null; do sleep 0.1; done
}
# Runs statements, and then stops the server as a power cut would.
crash_after() {
  sql "USE shop; $1"
  kill -9 "$server"
  wait "$server" 2>/dev/null || true
  start
}
start
sql "SELECT version(); CREATE DATABASE shop; CREATE TABLE shop.orders (way char(9), n int, PRIMARY KEY (way, n)) ENGINE=InnoDB"
for n in 1 2 3; do
  crash_after "BEGIN; INSERT INTO orders VALUES ('ordinary', $n); COMMIT"
  crash_after "XA START 'b$n'; INSERT INTO orders VALUES ('two-phase', $n); XA END 'b$n'; XA PREPARE 'b$n'; XA COMMIT 'b$n'"
  crash_after "XA START 'a$n'; INSERT INTO orders VALUES ('one-phase', $n); XA END 'a$n'; XA COMMIT 'a$n' ONE PHASE"
done
kept() { sql "SELECT count(*) FROM shop.orders WHERE way = '$1'"; }
echo "kept of 3: ordinary $(kept ordinary), two-phase $(kept two-phase), one-phase $(kept one-phase)"
sql "XA RECOVER"
[ "$(kept ordinary)" = 3 ] && [ "$(kept two-phase)" = 3 ] && [ "$(kept one-phase)" -lt 3 ] && [ -n "$(sql "XA RECOVER")" ]

#!/bin/sh
# Software:  Sequel 5.63.0, mysql2 0.5.3 for Ruby, MariaDB 10.11 (Debian 12; MariaDB is installed if missing, needs root)
# Expected:  `transaction(prepare: id)` prepares a transaction for two-phase commit (its documentation), and
#            `commit_prepared_transaction(id)` commits it later. A connection that is back in the pool is usable by any thread.
# Seen:      After the prepare a query of another thread fails with XAER_RMFAIL. If another thread holds that connection of the
#            pool, the commit fails with XAER_NOTA, an unknown id, although the transaction is prepared.
# Cause:     MariaDB binds a prepared transaction to its connection until that closes. Sequel returns the connection to the pool.
# Hurts:     In a server with threads, two-phase commits make unrelated requests fail, and can leave transactions prepared.
set -eu
command -v mariadbd >/dev/null || apt-get install -y -qq 'mariadb-server-core=1:10.11.*' 'mariadb-client-core=1:10.11.*'
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
missing=$(apt-get install -s --no-install-recommends ruby-sequel ruby-mysql2 | awk '/^Inst/ && $2 ~ /^lib/ { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing ruby3.1 libruby3.1 "ruby-sequel=5.63.0*" "ruby-mysql2=0.5.3*"
for package in *.deb; do dpkg -x "$package" .; done
mariadb-install-db --no-defaults --user="$(id -un)" --datadir="$dir/data" \
  --auth-root-authentication-method=normal --skip-test-db >/dev/null
mariadbd --no-defaults --user="$(id -un)" --datadir="$dir/data" --socket="$dir/socket" --skip-networking 2>log &
server=$!
sql() { mariadb --no-defaults --socket="$dir/socket" --user=root --execute="$1"; }
until sql "SELECT 1" >/dev/null 2>&1; do kill -0 "$server"; sleep 0.2; done
sql "CREATE DATABASE bank; USE bank; CREATE TABLE account (id int PRIMARY KEY, balance int)"
sql "INSERT INTO bank.account VALUES (1, 0), (2, 0)"

cat >try.rb <<'END'
require "sequel"

DB = Sequel.connect(adapter: "mysql2", socket: ARGV[0], user: "root", database: "bank")
def outcome
  yield
  "ok"
rescue Sequel::DatabaseError => error
  error.message[/XAER_\w+/]
end

DB.transaction(prepare: "transfer") { DB[:account].where(id: 1).update(balance: 30) }
seen = { query: Thread.new { outcome { DB[:account].where(id: 2).first } }.value }
DB.synchronize do
  seen[:commit_while_held] = Thread.new { outcome { DB.commit_prepared_transaction("transfer") } }.value
  seen[:commit_on_same_connection] = outcome { DB.commit_prepared_transaction("transfer") }
end
p seen
exit seen.values == %w[XAER_RMFAIL XAER_NOTA ok]
END
native=$dir/usr/lib/x86_64-linux-gnu
export RUBYLIB="$dir/usr/lib/ruby/3.1.0:$dir/usr/lib/ruby/vendor_ruby:$native/ruby/3.1.0:$native/ruby/vendor_ruby/3.1.0"
LD_LIBRARY_PATH=$native timeout 60 usr/bin/ruby3.1 --disable-gems try.rb "$dir/socket"

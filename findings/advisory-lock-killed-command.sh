#!/bin/sh
# Software:  advisory-lock 2.0.0 (npm) with its command `withlock`, PostgreSQL 15 (Debian 12)
# Expected:  `withlock NAME -- COMMAND` runs one command at a time; the README shows it for database migrations. It passes
#            on the exit status, so a command that was killed counts as failed, as with `flock` or a shell.
# Seen:      `exit 3` gives 3. A command that is ended by SIGKILL or SIGTERM gives 0, where `flock` gives 137 and 143.
# Cause:     Node reports the exit code `null` for such a child, and `process.exit(null)` means success.
# Hurts:     A migration that is killed halfway, for lack of memory for example, is reported as complete, and
#            `withlock ... && start` runs the new version on a partly migrated database.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund advisory-lock@2.0.0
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

export PG_CONNECTION_STRING="postgres://postgres@127.0.0.1:$port/postgres"
seen=
for command in 'exit 3' 'kill -KILL $$' 'kill -TERM $$'; do
  with_flock=0
  with_withlock=0
  flock migration.lock sh -c "$command" || with_flock=$?
  timeout 30 node_modules/.bin/withlock migration -- sh -c "$command" >/dev/null || with_withlock=$?
  echo "$command: status $with_flock with flock, $with_withlock with withlock"
  seen="$seen $with_flock/$with_withlock"
done
[ "$seen" = " 3/3 137/0 143/0" ]

#!/bin/sh
# Software:  @vlasky/zongji 0.9.0 (npm), MariaDB 10.11 (Debian 12; installed if missing, needs root)
# Expected:  A row event of the binary log is reported with the database and the columns of its table. The README warns of wrong
#            metadata only for a table that was altered.
# Seen:      Two databases have a table `orders`. A row is inserted into the first, the server restarts, and a row is inserted into
#            the second. A reader of this log reports both rows for the first database, without an error.
# Cause:     The server assigns table ids anew after a restart. The reader caches metadata by that id, and compares only the name
#            of the table and the number of its columns. With `binlog_row_metadata=FULL` it does not use the cache.
# Hurts:     With one database for each tenant, a change feed that catches up across a restart applies changes to the wrong tenant.
set -eu
command -v mariadbd >/dev/null || apt-get install -y -qq 'mariadb-server-core=1:10.11.*' 'mariadb-client-core=1:10.11.*'
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @vlasky/zongji@0.9.0
mariadb-install-db --no-defaults --user="$(id -un)" --datadir="$dir/data" \
  --auth-root-authentication-method=normal --skip-test-db >/dev/null
sql() { mariadb --no-defaults --socket="$dir/socket" --user=root --execute="$1"; }
restart() {
  if [ -n "$server" ]; then kill "$server" && wait "$server"; fi
  mariadbd --no-defaults --user="$(id -un)" --datadir="$dir/data" --socket="$dir/socket" --skip-networking \
    --server-id=7 --log-bin=changes --binlog-format=row 2>>log &
  server=$!
  until sql "SELECT 1" >/dev/null 2>&1; do kill -0 "$server"; sleep 0.2; done
}
restart
for tenant in north south; do sql "CREATE DATABASE $tenant; CREATE TABLE $tenant.orders (item text)"; done
for tenant in north south; do
  restart
  sql "INSERT INTO $tenant.orders VALUES ('order of $tenant')"
done

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import ZongJi from "@vlasky/zongji";

const seen = [];
const reader = new ZongJi({ socketPath: process.argv[2], user: "root" });
reader.on("error", (error) => seen.push(error.message));
reader.on("binlog", (event) => {
  if (event.getEventName() === "writerows") seen.push(`${event.tableMap[event.tableId].parentSchema}: ${event.rows[0].item}`);
});
reader.start({ includeEvents: ["tablemap", "writerows"] });
while (seen.length < 2) await sleep(100);
console.log(seen);
process.exit(seen.join() === "north: order of north,north: order of south" ? 0 : 1);
END
timeout 60 node try.mjs "$dir/socket"

#!/bin/sh
# Software:  @go-go-scope/persistence-mysql 2.9.1, mysql2 3.27.0 (npm), MariaDB 10.11 (Debian 12; installed if missing,
#            needs root)
# Expected:  A lock excludes other clients for its time to live, which is given in milliseconds. The README names MariaDB as
#            supported.
# Seen:      A lock for 800 ms is acquired 20 ms after a full second, and another client acquires it at once. A lock that is
#            acquired 300 ms after a full second is refused to the other client.
# Cause:     The expiry is stored in a DATETIME column without fractions, and MariaDB truncates it to the whole second
#            before.
# Hurts:     Each lock ends up to a second early. A lock for less than a second can be expired when `acquire` returns it.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund mysql2@3.27.0
# The adapter imports nothing from its framework, so it is unpacked alone.
tar xzf "$(npm pack --silent @go-go-scope/persistence-mysql@2.9.1)"
command -v mariadbd >/dev/null || apt-get install -y -qq 'mariadb-server-core=1:10.11.*' 'mariadb-client-core=1:10.11.*'
mariadb-install-db --no-defaults --user="$(id -un)" --datadir="$dir/data" --auth-root-authentication-method=normal --skip-test-db >/dev/null
mariadbd --no-defaults --user="$(id -un)" --datadir="$dir/data" --socket="$dir/socket" --skip-networking 2>server.log &
server=$!
until mariadb --no-defaults --socket=socket --user=root --execute='CREATE DATABASE locks' 2>/dev/null; do kill -0 $server; sleep 0.2; done

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { MySQLAdapter } from "./package/dist/index.mjs";
import { createPool } from "mysql2/promise";

const [first, second] = [1, 2].map(() => new MySQLAdapter(createPool({ socketPath: "socket", user: "root", database: "locks" })));
await first.connect();
await second.connect();

async function contend(millisecond) {
  await sleep(2000 - (Date.now() % 1000) + millisecond);
  const start = Date.now();
  const holders = [await first.acquire(`at-${millisecond}`, 800), await second.acquire(`at-${millisecond}`, 800)].filter(Boolean).length;
  const elapsedMs = Date.now() - start;
  console.log({ millisecond, holders, elapsedMs });
  return elapsedMs < 800 && holders;
}
const seen = [await contend(300), await contend(20)];
process.exit(`${seen}` === "1,2" ? 0 : 1);
END
timeout 60 node try.mjs

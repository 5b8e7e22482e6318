#!/bin/sh
# Software:  @go-go-scope/persistence-mysql 2.9.1, mysql2 3.27.0 (npm), MariaDB 10.11 (Debian 12; installed if missing,
#            needs root)
# Expected:  `acquire` returns a handle for a free lock, and null for a held one. Locks with different names are
#            independent.
# Seen:      Two clients acquire two different free locks at the same time. In many rounds one of them gets the error
#            ER_LOCK_DEADLOCK. One after the other, both always succeed.
# Cause:     `acquire` reads the missing row with FOR UPDATE and then inserts it. Under REPEATABLE READ both reads lock the
#            same gap of the index, and each insertion conflicts with the other gap lock. The adapter does not retry.
# Hurts:     With one lock per order, concurrent requests for unrelated orders fail. A released lock has no row, so the
#            table is almost empty and most names share a gap.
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
import { MySQLAdapter } from "./package/dist/index.mjs";
import { createPool } from "mysql2/promise";

const [first, second] = [1, 2].map(() => new MySQLAdapter(createPool({ socketPath: "socket", user: "root", database: "locks" })));
await first.connect();
await second.connect();

async function rounds(concurrent) {
  const outcomes = {};
  for (let round = 0; round < 50; round++) {
    const attempts = [];
    for (const [index, client] of [first, second].entries()) {
      attempts.push(client.acquire(`order-${round}-${index}`, 30_000));
      if (!concurrent) await attempts[index];
    }
    for (const { value, reason } of await Promise.allSettled(attempts)) {
      const outcome = reason?.code ?? (value ? "acquired" : "refused");
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
      await value?.release();
    }
  }
  console.log({ concurrent, outcomes });
  return outcomes;
}
const [serial, concurrent] = [await rounds(false), await rounds(true)];
process.exit(serial.acquired === 100 && concurrent.ER_LOCK_DEADLOCK > 0 ? 0 : 1);
END
timeout 60 node try.mjs

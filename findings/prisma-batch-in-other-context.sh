#!/bin/sh
# Software:  Prisma 7.10.1 with @prisma/adapter-pg, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  The driver receives each query in the asynchronous context of its caller, as it does for `create` and `findMany`.
#            Pools that join an ambient transaction, and tracers, find the caller by an AsyncLocalStorage.
# Seen:      Two callers each start their own `$transaction([create])` in the same tick. The driver receives both inserts in the
#            context of the first caller. Two plain `create` calls arrive in their own contexts.
# Cause:     The client collects batches of all callers, and dispatches them in one `process.nextTick` that the first has scheduled.
# Hurts:     With a pool that joins the caller's transaction, the second caller's write commits or rolls back with the first caller.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts prisma@7.10.1 @prisma/client@7.10.1 @prisma/adapter-pg@7.10.1 pg@8.23.1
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
until grep -q "ready to accept" server.log; do kill -0 "$server"; sleep 0.2; done

cat >schema.prisma <<'END'
generator client {
  provider = "prisma-client-js"
}
datasource db {
  provider = "postgresql"
}
model note {
  author String
  id     Int    @id @default(autoincrement())
}
END
CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=/bin/true npx prisma generate --no-hints >/dev/null

cat >try.mjs <<'END'
import { AsyncLocalStorage } from "node:async_hooks";
import { PrismaPg } from "@prisma/adapter-pg";
import { PrismaClient } from "@prisma/client";
import pg from "pg";

const caller = new AsyncLocalStorage();
let seen = [];
// The pool is asked for a connection once for each operation.
class Pool extends pg.Pool {
  connect(callback) {
    seen.push(caller.getStore());
    return super.connect(callback);
  }
}
const pool = new Pool({ connectionString: `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres` });
await pool.query("CREATE TABLE note (id serial PRIMARY KEY, author text)");
const prisma = new PrismaClient({ adapter: new PrismaPg(pool) });
await prisma.note.count();

async function contexts(write) {
  seen = [];
  await Promise.all(["ann", "bob"].map((author) => caller.run(author, async () => await write({ data: { author } }))));
  return seen.sort().join();
}
const plain = await contexts((note) => prisma.note.create(note));
const batched = await contexts((note) => prisma.$transaction([prisma.note.create(note)]));
console.log({ plain, batched });
process.exit(plain === "ann,bob" && batched === "ann,ann" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

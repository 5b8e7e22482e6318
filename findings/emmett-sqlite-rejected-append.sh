#!/bin/sh
# Software:  @event-driven-io/emmett-sqlite 0.42.4, sqlite3 5.1.7 (npm), SQLite 3.40 (Debian 12); needs g++ and make
# Expected:  `appendToStream` is atomic, and rejects events if `expectedStreamVersion` is not the version of the stream
#            (Emmett's reference, "Event Store"). So a rejected append changes nothing.
# Seen:      After two deposits of 10, a deposit of 500 with an old version is rejected. The stream has two events, but
#            its inline projection has a balance of 520. Three retries, each with the version just read, are rejected as
#            well, and the balance is then 2020.
# Cause:     The position of the stream is increased before it is compared. The conflict is a return value within the
#            transaction, so the projections run and the transaction commits. The error is thrown afterwards.
# Hurts:     One ordinary conflict puts events that were never stored into the read model, and the stream no longer
#            accepts the version that `readStream` returns.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
# The store contains the parts of its peer @event-driven-io/emmett that it uses.
npm install --silent --no-audit --no-fund --ignore-scripts --legacy-peer-deps \
  @event-driven-io/emmett-sqlite@0.42.4 sqlite3@5.1.7 uuid@10.0.0 async-retry@1.3.3
# The driver is compiled against Debian's SQLite, with the headers of the installed Node.
apt-get download -qq -o APT::Sandbox::User=root libsqlite3-0 libsqlite3-dev
for package in *.deb; do dpkg -x "$package" root; done
export LIBRARY_PATH="$dir/root/usr/lib/x86_64-linux-gnu"
export LD_LIBRARY_PATH="$LIBRARY_PATH"
CXXFLAGS=-O0 node_modules/.bin/node-gyp rebuild -C node_modules/sqlite3 -j 2 --sqlite="$dir/root/usr" \
  --nodedir="$(node -p 'path.resolve(process.execPath, "../..")')" >build.log 2>&1 || { cat build.log; exit 1; }

cat >try.mjs <<'END'
import { getSQLiteEventStore, sqliteConnection, sqliteRawSQLProjection } from "@event-driven-io/emmett-sqlite";

const fileName = "events.db";
const db = sqliteConnection({ fileName });
await db.command("CREATE TABLE account AS SELECT 0 AS balance");
const projection = sqliteRawSQLProjection({
  canHandle: ["deposited"],
  evolve: ({ data }) => `UPDATE account SET balance = balance + ${data.amount}`,
});
const store = getSQLiteEventStore({ fileName, projections: [{ type: "inline", projection }] });

const seen = [];
async function deposit(amount, expectedStreamVersion) {
  const outcome = await store
    .appendToStream("account-1", [{ type: "deposited", data: { amount } }], { expectedStreamVersion })
    .then(() => "stored", (error) => error.constructor.name.replace(/^_/, ""));
  const { events } = await store.readStream("account-1");
  const { balance } = await db.querySingle("SELECT balance FROM account");
  console.log(`${amount} at version ${expectedStreamVersion}: ${outcome}, ${events.length} events, balance ${balance}`);
  seen.push(`${outcome} ${events.length} ${balance}`);
}
await deposit(10, 0n);
await deposit(10, 1n);
await deposit(500, 1n);
for (let retry = 0; retry < 3; retry++) await deposit(500, (await store.readStream("account-1")).currentStreamVersion);
const rejected = [520, 1020, 1520, 2020].map((balance) => `ExpectedVersionConflictError 2 ${balance}`);
process.exit(seen.join() === ["stored 1 10", "stored 2 20", ...rejected].join() ? 0 : 1);
END
timeout 60 node try.mjs

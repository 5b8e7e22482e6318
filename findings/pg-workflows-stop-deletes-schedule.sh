#!/bin/sh
# Software:  pg-workflows 0.15.0, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A workflow with a `schedule` is started at its times while an engine with that workflow runs. `stop()` ends
#            one engine gracefully (the API reference), so other engines on the same database continue.
# Seen:      A workflow is scheduled for each minute. A second engine starts, then the first one stops. The schedule is gone from
#            the database, and the second engine starts no run in the next two minutes.
# Cause:     `stop()` deletes the schedules of its workflows, which all engines share. An engine writes them only at its start.
# Hurts:     After a rolling deployment, or after the number of workers was reduced, recurring workflows no longer run, without
#            an error.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund pg-workflows@0.15.0 pg@8.23.1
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

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import { WorkflowEngine, workflow } from "pg-workflows";

const connectionString = `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const logger = { log() {}, error: console.error };
let runs = 0;
const report = workflow("report", ({ step }) => step.run("write", async () => ++runs), { schedule: "* * * * *" });
const pool = new pg.Pool({ connectionString });
async function schedules() {
  const { rows } = await pool.query("SELECT schemaname FROM pg_tables WHERE tablename = 'schedule'");
  return (await pool.query(`SELECT FROM ${rows[0].schemaname}.schedule`)).rowCount;
}
const [old, successor] = [1, 2].map(() => new WorkflowEngine({ connectionString, workflows: [report], logger }));
await old.start();
await successor.start();
while (runs === 0) await sleep(100);
const before = { schedules: await schedules(), runs };
await old.stop();
await sleep(15_000); // A run that was already due can still start.
runs = 0;
await sleep(120_000);
const after = { schedules: await schedules(), runs };
console.log({ before, after });
process.exit(before.schedules === 1 && after.schedules === 0 && after.runs === 0 ? 0 : 1);
END
timeout 300 node try.mjs "$port"

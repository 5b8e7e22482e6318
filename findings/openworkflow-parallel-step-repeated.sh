#!/bin/sh
# Software:  openworkflow 0.10.1, postgres 3.4.11 (npm), PostgreSQL 15 (Debian 12)
# Expected:  The worker waits for all steps of a `Promise.all`, and each is memoized individually (the documentation, "Parallel
#            Steps"). After the failure of a step only that step runs again ("Retries").
# Seen:      A workflow sends an email and an SMS in parallel. The email takes 700 ms and always succeeds, the SMS fails twice after
#            50 ms. The email is sent three times. No worker has crashed.
# Cause:     At the first error the worker gives up the run. The steps that are still running continue, but their results are
#            rejected, since the run no longer belongs to the worker.
# Hurts:     While one service is down, each retry repeats the effects of all slower parallel steps, by default up to ten times.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund openworkflow@0.10.1 postgres@3.4.11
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
import { OpenWorkflow } from "openworkflow";
import { BackendPostgres } from "openworkflow/postgres";

const backend = await BackendPostgres.connect(`postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`);
const client = new OpenWorkflow({ backend });
const seen = { emails: 0, smsAttempts: 0 };
const workflow = client.defineWorkflow({ name: "notify" }, async ({ step }) => {
  await Promise.all([
    step.run({ name: "email" }, async () => {
      await sleep(700);
      seen.emails++;
    }),
    step.run({ name: "sms" }, async () => {
      await sleep(50);
      if (++seen.smsAttempts <= 2) throw new Error("The SMS service is unavailable.");
    }),
  ]);
});
await client.newWorker().start();
await (await workflow.run()).result();
console.log(seen);
process.exit(seen.emails === 3 && seen.smsAttempts === 3 ? 0 : 1);
END
timeout 60 node try.mjs "$port"

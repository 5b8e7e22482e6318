#!/bin/sh
# Software:  openworkflow 0.10.1, postgres 3.4.11 (npm), PostgreSQL 15 (Debian 12)
# Expected:  If a workflow catches the error of a step, it continues with its fallback, and the step is not retried (the
#            documentation, "Retries"). `maximumAttempts` limits the attempts of a step.
# Seen:      A payment by card fails, with `maximumAttempts: 1`. The workflow catches the error, sends an invoice and sleeps.
#            After the sleep the card is charged too, and the result names only the card.
# Cause:     A replay takes only completed steps from the history. It runs a failed step again, without a check of the limit.
# Hurts:     After any later sleep, wait or retry a workflow can take the other branch, so both the step and its fallback or
#            compensation take effect.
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
const effects = [];
const workflow = client.defineWorkflow({ name: "order" }, async ({ step }) => {
  let paidBy = "card";
  try {
    await step.run({ name: "card", retryPolicy: { maximumAttempts: 1 } }, () => {
      const fails = effects.length === 0;
      effects.push(fails ? "card failed" : "card charged");
      if (fails) throw new Error("The payment service is unavailable.");
    });
  } catch {
    paidBy = "invoice";
    await step.run({ name: "invoice" }, () => void effects.push("invoice sent"));
  }
  await step.sleep("before shipping", "1s");
  return paidBy;
});
await client.newWorker().start();
const result = await (await workflow.run()).result();
console.log({ effects, result });
process.exit(effects.join() === "card failed,invoice sent,card charged" && result === "card" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

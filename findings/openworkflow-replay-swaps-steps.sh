#!/bin/sh
# Software:  openworkflow 0.10.1, postgres 3.4.11 (npm), PostgreSQL 15 (Debian 12)
# Expected:  Steps may share a name, also in `Promise.all` over a list. Each is memoized individually, and after a restart only
#            the remaining steps run (the documentation, "Dynamic Steps"). It asks for own names only if the list changes.
# Seen:      For each order of a fixed list, in parallel, a workflow looks up the price and then charges it. The first attempt to
#            charge order A fails. After the retry order B has been charged twice and order A never, and the run is completed.
# Cause:     Steps of the same name are numbered in the order of the calls. The lookup of B ends first, so its charge gets the
#            first number. On replay the lookups return from the cache in the order of the list, and A gets that number.
# Hurts:     A retry or restart repeats a completed step for one item and skips it for another, without an error. Names that
#            contain the id of the item avoid it.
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
function define(name, stepName) {
  const charged = [];
  let failures = 1;
  const workflow = client.defineWorkflow({ name }, ({ step }) =>
    Promise.all(
      ["A", "B"].map(async (order) => {
        await step.run({ name: stepName("price", order) }, () => sleep(order === "A" ? 1000 : 0));
        return step.run({ name: stepName("charge", order) }, () => {
          if (order === "A" && failures-- > 0) throw new Error("The payment service is unavailable.");
          charged.push(order);
          return `receipt for ${order}`;
        });
      }),
    ),
  );
  return async () => {
    const receipts = await (await workflow.run()).result();
    console.log(name, { charged, receipts });
    return charged.join();
  };
}
const own = define("own names", (name, order) => `${name} ${order}`);
const shared = define("shared names", (name) => name);
await client.newWorker().start();
const seen = [await own(), await shared()];
process.exit(seen[0] === "B,A" && seen[1] === "B,B" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

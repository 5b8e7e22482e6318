#!/bin/sh
# Software:  pg-workflows 0.15.0, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  A run is completed when its function has returned. The documentation has an example that ends with a loop of steps
#            ("Batch Processing with Loops"), and the README names conditional paths.
# Seen:      A workflow that ends with such a loop runs all its steps and returns. Its status stays "running", without output
#            or error. The same happens if the last step is in a branch that is not taken. With a fixed last step it completes.
# Cause:     The engine parses the source of the function, and completes a run only if the last executed step has the name of the
#            last step in the source. For the loop that name is the template, not its value.
# Hurts:     The result of such a run is lost, and a caller that polls its status never sees the end.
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
import { WorkflowEngine, workflow } from "pg-workflows";

const connectionString = `postgresql://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const logger = { log() {}, error: console.error };
const returned = [];
const workflows = [
  workflow("fixed", async ({ step }) => {
    for (const item of [1, 2]) await step.run(`process-${item}`, async () => item);
    await step.run("end", async () => true);
    return returned.push("fixed");
  }),
  workflow("loop", async ({ step }) => {
    for (const item of [1, 2]) await step.run(`process-${item}`, async () => item);
    return returned.push("loop");
  }),
  workflow("branch", async ({ step }) => {
    const user = await step.run("load", async () => ({ premium: false }));
    if (user.premium) await step.run("gift", async () => true);
    return returned.push("branch");
  }),
];
const engine = new WorkflowEngine({ connectionString, workflows, logger });
await engine.start();
const runs = [];
for (const { id } of workflows) runs.push(await engine.startWorkflow({ workflowId: id, input: {} }));
while (returned.length < 3) await sleep(100);
await sleep(5000);
const seen = [];
for (const { id } of runs) {
  const { workflowId, status, output, error } = await engine.getRun({ runId: id });
  console.log(workflowId, "has returned:", { status, output, error });
  seen.push(status);
}
process.exit(seen.join() === "completed,running,running" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

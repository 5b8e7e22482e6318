#!/bin/sh
# Software:  @imqueue/pg-pubsub 1.10.0, pg 8.23.1 (npm), PostgreSQL 15 (Debian 12)
# Expected:  With `singleListener`, the default, one process handles the messages of a channel. If it dies, another one
#            takes over: the README gives this as a guarantee.
# Seen:      After SIGTERM the standby takes over. After SIGKILL it takes the lock and reports the channel as active,
#            but gets no message. A replacement that is started later gets none either, since the lock is taken.
# Cause:     The timer that takes over the lock of a dead process (every 30 s by default) does not send LISTEN. That is
#            only done when a lock is released in an orderly way.
# Hurts:     After one crash, or a kill for lack of memory, all messages of the channel are lost while each process
#            looks healthy. A test of the takeover with Ctrl-C or SIGTERM passes.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @imqueue/pg-pubsub@1.10.0 pg@8.23.1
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

cat >listener.cjs <<'END'
const { PgPubSub } = require("@imqueue/pg-pubsub");
const [connectionString, channel] = process.argv.slice(2);
const pubSub = new PgPubSub({ connectionString, acquireInterval: 500 });
let received = 0;
pubSub.channels.on(channel, () => received++);
process.on("message", () => process.send({ active: pubSub.isActive(channel), received }));
process.on("disconnect", () => process.exit());
pubSub.connect().then(() => pubSub.listen(channel)).then(() => process.send("ready"));
END
cat >try.mjs <<'END'
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const url = `postgres://postgres@127.0.0.1:${process.argv[2]}/postgres`;
const sender = new pg.Client(url);
await sender.connect();
async function listener(channel) {
  const child = fork("listener.cjs", [url, channel]);
  await once(child, "message");
  return child;
}
async function state(child) {
  child.send("state");
  return (await once(child, "message"))[0];
}
async function takeOver(signal) {
  const channel = `orders_${signal.toLowerCase()}`;
  const first = await listener(channel);
  const standby = await listener(channel);
  first.kill(signal);
  await once(first, "exit");
  await sleep(2000);
  const replacement = await listener(channel);
  for (let id = 0; id < 5; id++) await sender.query("SELECT pg_notify($1, $2)", [channel, JSON.stringify({ id })]);
  await sleep(2000);
  const seen = { standby: await state(standby), replacement: await state(replacement) };
  console.log(`5 messages after ${signal}:`, JSON.stringify(seen));
  return seen;
}
const orderly = await takeOver("SIGTERM");
const { standby, replacement } = await takeOver("SIGKILL");
const lost = standby.active && standby.received === 0 && replacement.received === 0;
process.exit(orderly.standby.received === 5 && lost ? 0 : 1);
END
timeout 60 node try.mjs "$port"

#!/bin/sh
# Software:  y-redis 1.0.3, yjs 13.6.33 (npm), Redis 7.0.15 (Debian 12)
# Expected:  All changes of a bound document are stored and reach the other servers. Yjs allows an observer to change
#            the document, and emits an update for that change.
# Seen:      An observer on server B updates a word count after an edit from server A. This change is not stored. An
#            ordinary edit on B afterwards is stored, but neither A nor a new server shows it.
# Cause:     To avoid echoes, updates are ignored while updates from Redis are applied, whatever their origin. Observers
#            run during this time. Each later update of B depends on the missing one.
# Hurts:     After one such reaction the edits that B makes itself are invisible to other servers, and lost when B ends.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund y-redis@1.0.3 yjs@13.6.33
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!
sleep 1

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { RedisPersistence } from "y-redis";
import * as Y from "yjs";

async function open(name) {
  const doc = new Y.Doc();
  const redisOpts = { host: "127.0.0.1", port: Number(process.argv[2]) };
  await new RedisPersistence({ redisOpts }).bindState(name, doc).synced;
  return doc;
}
async function titles(name, withObserver) {
  const [a, b] = [await open(name), await open(name)];
  const text = b.getText("body");
  if (withObserver) text.observe(() => b.getMap("about").set("words", text.toString().split(" ").length));
  a.getText("body").insert(0, "hello world");
  await sleep(1000);
  b.getMap("about").set("title", "Greeting");
  await sleep(1000);
  const [onA, onB, onNew] = [a, b, await open(name)].map((doc) => doc.getMap("about").toJSON());
  console.log(`${name}:`, JSON.stringify({ onA, onB, onNew }));
  return [onA, onB, onNew].map((about) => about.title ?? "none").join();
}
const plain = await titles("without an observer", false);
const observed = await titles("with an observer", true);
process.exit(plain === "Greeting,Greeting,Greeting" && observed === "none,Greeting,none" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

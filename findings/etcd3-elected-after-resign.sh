#!/bin/sh
# Software:  etcd3 1.1.2 (npm), etcd 3.4.23 (Debian 12)
# Expected:  `elected` is emitted when the candidate becomes the leader, and `wait()` never resolves after an earlier
#            `resign()` (documentation of `Campaign`).
# Seen:      A leads, B and C wait. B resigns. When A resigns too, both B and C get `elected`, and `wait()` resolves for
#            both. B has no key in etcd and gets no error.
# Cause:     The loop that waits for the earlier candidates also ends after a resignation, and `elected` follows it
#            without a check.
# Hurts:     An instance that was withdrawn from the election starts the leader's work beside the real leader, at the
#            next change of leader, which can be days later.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund etcd3@1.1.2
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*'
for package in *.deb; do dpkg -x "$package" .; done
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
client=http://127.0.0.1:$port
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!
sleep 3

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3 } from "etcd3";

const election = () => new Etcd3({ hosts: `127.0.0.1:${process.argv[2]}` }).election("reports");
const elected = [];
async function campaign(name) {
  const candidate = election().campaign(name);
  candidate.wait().then(() => elected.push(name));
  await sleep(1000);
  return candidate;
}
const a = await campaign("A");
const b = await campaign("B");
await campaign("C");
await b.resign();
await sleep(1000);
console.log("elected until B has resigned:", elected.splice(0));
await a.resign();
await sleep(2000);
const leader = await election().leader();
console.log("elected after A has resigned:", elected.sort(), "leader in etcd:", leader);
process.exit(elected.join() === "B,C" && leader === "C" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

#!/bin/sh
# Software:  etcd3 1.1.2 (npm), etcd 3.4.23 (Debian 12)
# Expected:  The observer of an election reports the elected candidate (documentation of `ElectionObserver`).
# Seen:      An election without candidates is observed, and two candidates start at the same time. In most runs the
#            observer reports the candidate that lost, and does not correct this. `election.leader()` is right.
# Cause:     Without a leader the observer watches for new keys. If one response has several, it takes the last one
#            instead of the first, and then watches only this key.
# Hurts:     After a common start of all instances, requests for the leader go to a standby for as long as it runs.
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

const [a, b, router] = [1, 2, 3].map(() => new Etcd3({ hosts: `127.0.0.1:${process.argv[2]}` }));
const runs = [];
for (let run = 0; run < 10; run++) {
  const name = `reports-${run}`;
  runs.push({ name, observer: await router.election(name).observe() });
  a.election(name).campaign("A");
  b.election(name).campaign("B");
  await sleep(330);
}
await sleep(3000);
let wrong = 0;
for (const { name, observer } of runs) {
  const [leader, observed] = [await router.election(name).leader(), observer.leader()];
  console.log(`${name}: leader ${leader}, observed ${observed}`);
  if (observed !== undefined && observed !== leader) wrong++;
}
process.exit(wrong > 0 ? 0 : 1);
END
timeout 60 node try.mjs "$port"

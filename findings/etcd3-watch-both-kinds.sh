#!/bin/sh
# Software:  etcd3 1.1.2 (npm), etcd 3.4.23 (Debian 12)
# Expected:  `watch().only("put", "delete")` reports changes of both kinds: `only` takes any number of kinds and, by
#            its description, selects what is reported.
# Seen:      No change is ever reported. `only("put")` and `only("delete")` work.
# Cause:     Each kind is translated into a filter against the other one, and the server applies both filters.
# Hurts:     A program that builds the list from its settings gets a healthy, connected watcher that stays silent.
set -eu
dir=$(mktemp -d)
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
server=
cd "$dir"
npm install --silent --no-audit --no-fund etcd3@1.1.2
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*'
dpkg -x etcd-server*.deb .
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
client=http://127.0.0.1:$(free_port)
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!

cat >try.cjs <<'END'
const { Etcd3 } = require("etcd3");
async function run() {
  const client = new Etcd3({ hosts: process.argv[2] });
  const seen = {};
  for (const kinds of [["put"], ["delete"], ["put", "delete"]]) {
    const reported = (seen[`only(${kinds})`] = []);
    const watcher = await client.watch().key("k").only(...kinds).create();
    watcher.on("put", () => reported.push("put")).on("delete", () => reported.push("delete"));
    await client.put("k").value("v");
    await client.delete().key("k");
    await new Promise((resolve) => setTimeout(resolve, 500));
    await watcher.cancel();
  }
  console.log(seen);
  process.exit(JSON.stringify(Object.values(seen)) === '[["put"],["delete"],[]]' ? 0 : 1);
}
run();
END
sleep 2
timeout 60 node try.cjs "$client"

#!/bin/sh
# Software:  etcd3 1.1.2 (npm), etcd 3.4.23 (Debian 12)
# Expected:  A transaction of `stm()` has a conflict only if another client changes its keys meanwhile. The class
#            documentation has a transfer between two accounts as its example.
# Seen:      The only client writes two accounts, one after the other, and starts a transfer. All four attempts fail, and
#            `transact` rejects with STMConflictError. The transfer succeeds if one revision has written both accounts, or
#            with the isolation level Serializable.
# Cause:     The default level, SerializableSnapshot, requires that no written key is newer than the oldest key that was
#            read. The bound is the last modification of that key, instead of the revision of the first read.
# Hurts:     A transaction that reads an old key and writes a newer one fails on every retry, with an error that indicates
#            contention. Tests that create their keys in one transaction pass.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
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
sleep 3

cat >try.mjs <<'END'
import { Etcd3 } from "etcd3";

const client = new Etcd3({ hosts: process.argv[2] });
const SERIALIZABLE = 1;
async function transfer(label, oneRevision, options) {
  const puts = ["from", "to"].map((key) => client.put(key).value(100));
  if (oneRevision) await client.if("absent", "Create", "==", 0).then(...puts).commit();
  else for (const put of puts) await put.exec();
  let attempts = 0;
  const transaction = client.stm(options).transact(async (tx) => {
    attempts++;
    const [from, to] = [await tx.get("from").number(), await tx.get("to").number()];
    await tx.put("from").value(from - 10);
    await tx.put("to").value(to + 10);
  });
  const outcome = await transaction.then(() => "committed", (error) => error.constructor.name);
  const to = await client.get("to").number();
  console.log(label, { outcome, attempts, to });
  return `${outcome} ${attempts} ${to}`;
}
const seen = [
  await transfer("written in one revision:", true),
  await transfer("written in two revisions:", false),
  await transfer("two revisions, Serializable:", false, { isolation: SERIALIZABLE }),
];
process.exit(`${seen}` === "committed 1 110,STMConflictError 4 100,committed 1 110" ? 0 : 1);
END
timeout 60 node try.mjs "$client"

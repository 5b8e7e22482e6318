#!/bin/sh
# Software:  mongo-leader 1.6.7, mongodb 6.22.0 (npm), MongoDB 8.3.7 (conda-forge)
# Expected:  One instance leads at a time. It renews its lock after half of `ttl`, before the lock expires (README), so
#            it stays the leader while it and the database work.
# Seen:      With a `ttl` of 3 s and no fault the lock expires every 3 to 4 s. Another instance then gets `elected` up
#            to 1.5 s before the old leader gets `revoked`.
# Cause:     The lock expires by the field `createdAt`, which the renewal does not write.
# Hurts:     Work that starts at `elected` and stops at `revoked`, as the README suggests, is interrupted again and
#            again and runs on two instances in between. A longer `ttl` allows longer overlaps.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund mongo-leader@1.6.7 mongodb@6.22.0
micromamba create -q -y -p "$dir/server" -c conda-forge mongodb=8.3.7 >/dev/null
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
mkdir data
server/bin/mongod --dbpath data --bind_ip 127.0.0.1 --port "$port" --nounixsocket >server.log &
server=$!

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { Leader } from "mongo-leader";
import { MongoClient } from "mongodb";

const start = Date.now();
const leading = new Set();
let elections = 0;
let most = 0;
function note(name, event) {
  if (event === "elected") {
    leading.add(name);
    elections++;
  } else leading.delete(name);
  most = Math.max(most, leading.size);
  console.log(`${((Date.now() - start) / 1000).toFixed(1)} s: ${name} ${event}, leading: ${[...leading]}`);
}
for (const name of ["a", "b"]) {
  const client = await MongoClient.connect(`mongodb://127.0.0.1:${process.argv[2]}`);
  const leader = new Leader(client.db("jobs"), { ttl: 3000 });
  for (const event of ["elected", "revoked"]) leader.on(event, () => note(name, event));
  await leader.start();
}
// The server's first search for expired documents can take a minute to come.
while (elections < 5 && Date.now() - start < 100_000) await sleep(100);
console.log({ elections, "most leaders at a time": most });
process.exit(elections >= 5 && most === 2 ? 0 : 1);
END
timeout 120 node try.mjs "$port"

#!/bin/sh
# Software:  @kontsedal/locco 0.1.0, mongodb 6.22.0 (npm), MongoDB 8.3.7 (conda-forge)
# Expected:  `extend` throws if the lock is no longer valid (README).
# Seen:      The lock of A expires. B acquires and releases it. With the adapter for MongoDB, `extend` of A then succeeds
#            and `isLocked` is true again. With the adapter for memory it throws. While B still holds the lock,
#            both adapters throw.
# Cause:     The extension is an upsert. It fails only by the unique index, so only while a document has the key.
# Hurts:     A holder that extends its lock after a pause, to check it before a write, overwrites the work of the holder
#            in between: a lost update.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @kontsedal/locco@0.1.0 mongodb@6.22.0
micromamba create -q -y -p "$dir/server" -c conda-forge mongodb=8.3.7 >/dev/null
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
mkdir data
server/bin/mongod --dbpath data --bind_ip 127.0.0.1 --port "$port" --nounixsocket >server.log &
server=$!

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const { InMemoryAdapter, Locker, MongoAdapter } = require("@kontsedal/locco");
const { MongoClient } = require("mongodb");

async function extendLate(name, adapter) {
  const locker = new Locker({ adapter, retrySettings: { retryDelay: 100, retryTimes: 50 } });
  const a = await locker.lock("account", 500).acquire();
  const extend = () => a.extend(10_000).then(() => "extended", () => "throws");
  await sleep(1000);
  const b = await locker.lock("account", 10_000).acquire();
  const during = await extend();
  await b.release({ throwOnFail: true });
  const seen = [during, await extend(), await a.isLocked()];
  console.log(`${name} while B holds the lock: ${seen[0]}, after its release: ${seen[1]}, isLocked: ${seen[2]}`);
  return seen.join();
}

async function main() {
  const client = await MongoClient.connect(`mongodb://127.0.0.1:${process.argv[2]}`);
  const memory = await extendLate("memory: ", new InMemoryAdapter());
  const mongo = await extendLate("MongoDB:", new MongoAdapter({ client }));
  return memory === "throws,throws,false" && mongo === "throws,extended,true";
}
main().then((same) => process.exit(same ? 0 : 1));
END
timeout 90 node try.cjs "$port"

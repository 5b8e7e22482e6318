#!/bin/sh
# Software:  @nats-io/kv 3.4.0, @nats-io/transport-node 3.4.0 (npm), NATS server 2.9.10 (Debian 12)
# Expected:  `purgeDeletes` removes the markers of deleted keys, and keys with a value remain. The method is declared on the
#            class of a bucket, but not in the interface `KV`.
# Seen:      In a bucket with a history of 5 a key is deleted and then written again. Once the marker is older than the
#            given age, `purgeDeletes` removes the key with its current value. With a history of 1 the key remains.
# Cause:     The method searches the whole history for markers instead of the last entry of each key, and purges all
#            messages of a key that has one.
# Hurts:     A periodic cleanup destroys current values, without any concurrent write. Watches receive no event and keep the
#            value.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @nats-io/kv@3.4.0 @nats-io/transport-node@3.4.0
apt-get download -qq -o APT::Sandbox::User=root 'nats-server=2.9.10*'
dpkg -x nats-server*.deb .
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/sbin/nats-server --jetstream --store_dir data --addr 127.0.0.1 --port "$port" 2>server.log &
server=$!
sleep 2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { Kvm } from "@nats-io/kv";
import { connect } from "@nats-io/transport-node";

const manager = new Kvm(await connect({ port: Number(process.argv[2]) }));
async function cleanUp(history) {
  const bucket = await manager.create(`history${history}`, { history });
  await bucket.put("setting", "old");
  await bucket.delete("setting");
  await sleep(1500);
  await bucket.put("setting", "current");
  const watched = [];
  const watch = await bucket.watch();
  void (async () => {
    for await (const entry of watch) watched.push(entry.string());
  })();
  await bucket.purgeDeletes(1000);
  await sleep(500);
  const value = (await bucket.get("setting"))?.string() ?? null;
  console.log({ history, value, watched });
  return `${value} ${watched}`;
}
const seen = [await cleanUp(1), await cleanUp(5)];
process.exit(`${seen}` === "current current,null current" ? 0 : 1);
END
timeout 60 node try.mjs "$port"

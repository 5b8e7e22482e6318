#!/bin/sh
# Software:  eventstore 1.15.5, redis 3.1.2 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `getFromSnapshot` returns the latest snapshot and the events after it, and `getLastEvent` the last event
#            (README). The store in memory does both.
# Seen:      Events 0 to 11 are committed together, a snapshot is taken at revision 5. With Redis the events after the
#            snapshot are 4 to 9 instead of 6 to 11, and the last event is 9.
# Cause:     The number of an event within its commit is part of its key, and the keys are sorted as text: 0, 1, 10, 11,
#            2. A range of revisions is then taken by position in that list.
# Hurts:     After a commit of more than ten events, a read that starts within the commit applies some events twice and
#            omits others. A stream from `getLastEventAsStream` has a revision that is too low.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund eventstore@1.15.5 redis@3.1.2
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!
sleep 1

cat >try.cjs <<'END'
const eventstore = require("eventstore");

const call = (object, method, ...values) =>
  new Promise((resolve, reject) => {
    object[method](...values, (error, ...results) => (error ? reject(error) : resolve(results)));
  });

async function read(options) {
  const store = eventstore(options);
  await call(store, "init");
  const [stream] = await call(store, "getEventStream", "cart");
  stream.addEvents(Array.from({ length: 12 }, (_, number) => ({ number })));
  await call(stream, "commit");
  await call(store, "createSnapshot", { streamId: "cart", data: { items: 6 }, revision: 5 });

  const [, rest] = await call(store, "getFromSnapshot", "cart");
  const [last] = await call(store, "getLastEvent", "cart");
  const [tail] = await call(store, "getLastEventAsStream", "cart");
  const numbers = rest.events.map(({ payload }) => payload.number);
  const seen = `after the snapshot ${numbers}; last event ${last.payload.number}; revision ${tail.lastRevision}`;
  console.log(`${options.type}: ${seen}`);
  return seen;
}
async function run() {
  const memory = await read({ type: "inmemory" });
  const redis = await read({ type: "redis", host: "127.0.0.1", port: Number(process.argv[2]) });
  const right = memory === "after the snapshot 6,7,8,9,10,11; last event 11; revision 11";
  process.exit(right && redis === "after the snapshot 4,5,6,7,8,9; last event 9; revision 9" ? 0 : 1);
}
run();
END
timeout 60 node try.cjs "$port"

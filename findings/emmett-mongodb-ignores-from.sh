#!/bin/sh
# Software:  @event-driven-io/emmett-mongodb 0.42.4, mongodb 6.22.0 (npm), MongoDB 8.3.7 (conda-forge)
# Expected:  `from`, `to` and `maxCount` select a range of a stream, in `readStream` and in `aggregateStream` (Emmett's
#            reference, "Event Store").
# Seen:      Of ten events, `from: 6n` returns all ten, as does `maxCount: 2n`. From 3 to 5 returns events 4 to 8. A
#            snapshot after five deposits of 10, continued with `from`, gives a balance of 150 instead of 100.
# Cause:     The range is applied only if it has `to`, and then as a `$slice`, for which the second number is a count.
# Hurts:     State that is restored from a snapshot includes the earlier events twice. Its version is right, so appends
#            that are decided on this state succeed.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# The store contains the parts of its peer @event-driven-io/emmett that it uses.
npm install --silent --no-audit --no-fund --legacy-peer-deps \
  @event-driven-io/emmett-mongodb@0.42.4 mongodb@6.22.0 uuid@10.0.0 async-retry@1.3.3
micromamba create -q -y -p "$dir/server" -c conda-forge mongodb=8.3.7 >/dev/null
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
mkdir data
server/bin/mongod --dbpath data --bind_ip 127.0.0.1 --port "$port" --nounixsocket >server.log &
server=$!

cat >try.mjs <<'END'
import { getMongoDBEventStore } from "@event-driven-io/emmett-mongodb";

const store = getMongoDBEventStore({ connectionString: `mongodb://127.0.0.1:${process.argv[2]}/bank` });
const deposits = Array.from({ length: 10 }, () => ({ type: "deposited", data: { amount: 10 } }));
await store.appendToStream("account:1", deposits);

const seen = [];
for (const range of [{ from: 6n }, { from: 0n, maxCount: 2n }, { from: 3n, to: 5n }]) {
  const { events } = await store.readStream("account:1", range);
  seen.push(events.map(({ metadata }) => metadata.streamPosition).join());
  console.log(range, "positions", seen.at(-1));
}
const { state, currentStreamVersion } = await store.aggregateStream("account:1", {
  initialState: () => 50,
  evolve: (balance, { data }) => balance + data.amount,
  read: { from: 6n },
});
console.log(`continued from a snapshot: balance ${state} at version ${currentStreamVersion}`);
const all = "1,2,3,4,5,6,7,8,9,10";
process.exit(seen.join(" ") === `${all} ${all} 4,5,6,7,8` && state === 150 && currentStreamVersion === 10n ? 0 : 1);
END
timeout 60 node try.mjs "$port"

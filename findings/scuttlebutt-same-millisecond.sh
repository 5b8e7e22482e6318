#!/bin/sh
# Software:  scuttlebutt 5.6.15 (npm), replication by gossip
# Expected:  Connected replicas of a `Model` hold the same values after they have exchanged their updates: it is a
#            replicated key-value store (README).
# Seen:      Two processes set the same key in the same millisecond. After the exchange each replica holds the value
#            of the other one, and a new connection does not repair that. One millisecond apart, both hold the
#            later value.
# Cause:     An update is ignored only if the stored timestamp is greater. With equal timestamps the update that
#            arrives last wins; the identifier of the source does not break the tie.
# Hurts:     Nodes that react to the same event or timer, for example by claiming a job, disagree until the next write.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund scuttlebutt@5.6.15

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");

// Each replica loads its own copy of the modules, as a separate process does, and writes at a fixed time.
function replica(id, nowMs) {
  for (const path of Object.keys(require.cache)) delete require.cache[path];
  const Model = require("scuttlebutt/model");
  const model = new Model(id);
  const { now } = Date;
  Date.now = () => nowMs;
  model.set("owner", id);
  Date.now = now;
  return model;
}

async function run(distanceMs) {
  const nowMs = Date.now();
  const [a, b] = [replica("a", nowMs), replica("b", nowMs + distanceMs)];
  const seen = [];
  for (const connection of [1, 2]) {
    const [fromA, fromB] = [a.createStream(), b.createStream()];
    fromA.pipe(fromB).pipe(fromA);
    await sleep(100);
    fromA.end();
    fromB.end();
    console.log(`${distanceMs} ms apart, connection ${connection}:`, { a: a.get("owner"), b: b.get("owner") });
    seen.push(a.get("owner") + b.get("owner"));
  }
  return seen.join();
}

async function main() {
  const apart = await run(1);
  const together = await run(0);
  process.exit(apart === "bb,bb" && together === "ba,ba" ? 0 : 1);
}
main();
END
timeout 60 node try.cjs

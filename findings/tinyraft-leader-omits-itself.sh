#!/bin/sh
# Software:  tinyraft 1.0.1 (npm)
# Expected:  With `leadershipTimeout` a leader starts an election only if it lacks a quorum (README, which refers to the
#            leadership expiration of NuRaft). Two nodes of three are a quorum, as they are in the election.
# Seen:      One follower of three nodes is down, and the other answers each heartbeat. The leader gives up its role and
#            is elected again every 10 to 15 s, about 24 times in five minutes. With four nodes of five it stays.
# Cause:     The leader counts the answers of its followers against the majority of all nodes, without counting itself.
# Hurts:     While a cluster of three lacks one node, the work that depends on a term or on the leader's role is
#            restarted again and again.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund tinyraft@1.0.1

cat >try.cjs <<'END'
const { mock } = require("node:test");
mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
const TinyRaft = require("tinyraft");

const timeouts = { electionTimeout: 5000, heartbeatTimeout: 1000, leadershipTimeout: 10000 };
function advance(totalMs) {
  for (let ms = 0; ms < totalMs; ms += 10) mock.timers.tick(10);
}

/** Returns the number of elections that node 1 wins in five simulated minutes after `down` has failed. */
function elections(size, down) {
  const ids = Array.from({ length: size }, (_, index) => index + 1);
  let failed;
  const nodes = ids.map((nodeId) => {
    const send = (to, message) => {
      if (nodeId !== failed && to !== failed) setTimeout(() => nodes[to - 1].onReceive(nodeId, message), 10);
    };
    return new TinyRaft({ nodes: ids, nodeId, send, ...timeouts });
  });
  nodes[0].start();
  advance(30_000);
  failed = down;
  const terms = new Set();
  nodes[0].on("change", ({ state, term }) => state === TinyRaft.LEADER && terms.add(term));
  advance(300_000);
  for (const node of nodes) node.stop();
  return terms.size;
}
const seen = { "3 of 3": elections(3), "4 of 5": elections(5, 5), "2 of 3": elections(3, 3) };
console.log("elections by nodes that are up:", seen);
process.exit(seen["3 of 3"] === 0 && seen["4 of 5"] === 0 && seen["2 of 3"] >= 19 ? 0 : 1);
END
timeout 120 node --no-warnings try.cjs

#!/bin/sh
# Software:  tinyraft 1.0.1 (npm)
# Expected:  There is only one leader at each moment (README). With `leadershipTimeout` a leader that is cut off from
#            the majority gives up its role.
# Seen:      Three nodes have the timeouts of the README's example, and the leader is cut off. In most of 200 trials the
#            others elect a leader while the old one still has the state `leader`, for several seconds.
# Cause:     Followers wait 7 to 12 s, and the leader waits 10 to 15 s: the random delay of elections is also added to
#            `leadershipTimeout`.
# Hurts:     Two nodes do the leader's work at once. The README offers the package for election without replication,
#            where no quorum rejects the work of the old leader.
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

/** Returns the simulated time with two leaders. */
function trial() {
  const ids = [1, 2, 3];
  let isolated;
  const nodes = ids.map((nodeId) => {
    const send = (to, message) => {
      if (nodeId !== isolated && to !== isolated) setTimeout(() => nodes[to - 1].onReceive(nodeId, message), 10);
    };
    return new TinyRaft({ nodes: ids, nodeId, send, ...timeouts });
  });
  const leaders = () => nodes.filter(({ state }) => state === TinyRaft.LEADER);
  for (const node of nodes) node.start();
  for (let ms = 0; ms < 60_000 || leaders().length !== 1; ms += 10) mock.timers.tick(10);
  isolated = leaders()[0].nodeId;
  let overlapMs = 0;
  for (let ms = 0; ms < 30_000; ms += 10) {
    mock.timers.tick(10);
    if (leaders().length > 1) overlapMs += 10;
  }
  for (const node of nodes) node.stop();
  return overlapMs;
}
const overlaps = Array.from({ length: 200 }, trial).filter((ms) => ms > 0);
console.log({ "trials of 200 with two leaders": overlaps.length, longestMs: Math.max(...overlaps) });
process.exit(overlaps.length > 100 ? 0 : 1);
END
timeout 120 node --no-warnings try.cjs

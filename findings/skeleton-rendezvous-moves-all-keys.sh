#!/bin/sh
# Software:  skeleton-rendezvous 1.1.3 (npm), the rendezvous hashing of SocketCluster
# Expected:  The package implements rendezvous hashing (README): when a site is removed, only its keys move, one in 48
#            with 48 sites (Thaler and Ravishankar, 1998). The README names remapping as adjustable, without figures.
# Seen:      With the default options, removing one of 48 sites moves more than 90% of the keys, and one of 40 more than
#            30%. With 20 sites, or with a `targetClusterSize` above the number of sites, only the keys of that site move.
# Cause:     From 32 sites on there are several clusters. Each change divides the sorted sites into clusters anew, and the
#            path to a cluster is part of the hash within it.
# Hurts:     The failure of one server reassigns nearly all keys, but only after the system has grown beyond 31 servers.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund skeleton-rendezvous@1.1.3

cat >try.cjs <<'END'
const Hasher = require("skeleton-rendezvous");

const keys = Array.from({ length: 5000 }, (_, index) => `key${index}`);
// Returns the percentage of keys that move although their site remains.
function moved(count, options = {}) {
  const sites = Array.from({ length: count }, (_, index) => `host${index}`);
  const hasher = new Hasher({ sites, ...options });
  const before = keys.map((key) => hasher.findSite(key));
  hasher.removeSites("host0");
  const needless = keys.filter((key, index) => before[index] !== "host0" && hasher.findSite(key) !== before[index]);
  const percent = (100 * needless.length) / keys.length;
  console.log(`${count} sites, options ${JSON.stringify(options)}: ${percent}% of the keys move between remaining sites`);
  return percent;
}
const [twenty, forty, fortyEight, oneCluster] = [moved(20), moved(40), moved(48), moved(48, { targetClusterSize: 100 })];
process.exit(twenty === 0 && forty > 30 && fortyEight > 90 && oneCluster === 0 ? 0 : 1);
END
node try.cjs

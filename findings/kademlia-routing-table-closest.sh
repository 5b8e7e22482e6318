#!/bin/sh
# Software:  kademlia-routing-table 1.0.6 (npm), with k-bucket 5.1.0 as the control
# Expected:  `closest(id, maxNodes)` returns the nodes with the smallest XOR distance to the ID, for example to choose
#            the nodes that store a value (README).
# Seen:      Two tables hold the same 12 nodes, with the IDs 0x81 to 0x8c. For the ID 0x8c, `closest(id, 3)` returns
#            0x81, 0x82 and 0x83, the three most distant nodes, and omits the node 0x8c itself. k-bucket is right.
# Cause:     Nodes are taken from a row in the order of their IDs. Their distance to the target is never computed.
# Hurts:     With fewer replicas than a row has nodes, all keys of a row go to its lowest IDs. A peer that selects by
#            XOR distance reads from other nodes and misses the value.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund kademlia-routing-table@1.0.6 k-bucket@5.1.0

cat >try.cjs <<'END'
const RoutingTable = require("kademlia-routing-table");
const KBucket = require("k-bucket");

// The first byte decides every distance here, so it serves as the name of an ID.
const id = (byte) => Buffer.alloc(32, byte);
function closestThree(table) {
  for (let byte = 0x81; byte <= 0x8c; byte++) table.add({ id: id(byte) });
  const closest = table.closest(id(0x8c), 3).map((node) => node.id[0].toString(16));
  return { nodes: table.toArray().length, closest: closest.join(" ") };
}
const seen = closestThree(new RoutingTable(id(0x01)));
const control = closestThree(new KBucket({ localNodeId: id(0x01) }));
console.log({ seen, control });
process.exit(seen.nodes === 12 && seen.closest === "81 82 83" && control.closest === "8c 88 89" ? 0 : 1);
END
timeout 60 node try.cjs

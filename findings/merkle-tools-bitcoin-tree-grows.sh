#!/bin/sh
# Software:  merkle-tools 1.4.1 (npm)
# Expected:  `makeBTCTree(true)` gives the Merkle root that Bitcoin computes for the leaves that were added. More leaves
#            can be added later: then the tree is no longer ready and has to be made again (README).
# Seen:      A tree is made of three leaves, a fourth is added, and the tree is made again. The root is not that of the
#            four leaves. `getLeafCount()` is 4 after the third leaf and 6 in the end.
# Cause:     Bitcoin duplicates the last node of a row with an odd length. The duplicate stays in the list of leaves.
# Hurts:     The root that is published for a growing list of documents or transactions cannot be reproduced from them:
#            any other implementation refuses the proofs.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund merkle-tools@1.4.1

cat >try.cjs <<'END'
const { createHash } = require("node:crypto");
const MerkleTools = require("merkle-tools");
const sha256 = (data) => createHash("sha256").update(data).digest();
const pair = (left, right) => sha256(sha256(Buffer.concat([left, right])));
const [a, b, c, d] = ["a", "b", "c", "d"].map(sha256);

const tree = new MerkleTools();
tree.addLeaves([a, b, c]);
tree.makeBTCTree(true);
const three = { leaves: tree.getLeafCount(), right: tree.getMerkleRoot().equals(pair(pair(a, b), pair(c, c))) };
tree.addLeaf(d);
tree.makeBTCTree(true);
const four = { leaves: tree.getLeafCount(), right: tree.getMerkleRoot().equals(pair(pair(a, b), pair(c, d))) };
const fresh = new MerkleTools();
fresh.addLeaves([a, b, c, d]);
fresh.makeBTCTree(true);
const atOnce = { leaves: fresh.getLeafCount(), right: fresh.getMerkleRoot().equals(pair(pair(a, b), pair(c, d))) };
console.log({ three, "and a fourth": four, "four at once": atOnce });
process.exit(three.right && three.leaves === 4 && !four.right && atOnce.right ? 0 : 1);
END
node try.cjs

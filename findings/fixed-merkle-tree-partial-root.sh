#!/bin/sh
# Software:  fixed-merkle-tree 0.7.3 (npm)
# Expected:  A `PartialMerkleTree`, built from an edge of a tree and the leaves from there on, has the root and the
#            proofs of the full tree. The README shows this with six leaves and the edge 2.
# Seen:      With the same leaves and the edges 4 and 5 it has another root and other proofs, without an error. With 700
#            leaves each edge from 512 on is affected, with 8 leaves none.
# Cause:     A sibling that does not exist yet is recorded with position 0, and the partial tree stores the zero hash
#            there. That can be hashed with a missing neighbour, and the result replaces a correct node of the edge.
# Hurts:     A client that loads only the newest leaves, which partial trees are for, makes proofs for a root that
#            never existed. Whether it happens depends on the number of leaves.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund fixed-merkle-tree@0.7.3

cat >try.cjs <<'END'
const { MerkleTree, PartialMerkleTree } = require("fixed-merkle-tree");

function wrongEdges(leaves) {
  const tree = new MerkleTree(10, leaves);
  const last = leaves.length - 1;
  const wrong = [...leaves.keys()].filter((edge) => {
    const partial = new PartialMerkleTree(10, tree.getTreeEdge(edge), leaves.slice(edge));
    return partial.root !== tree.root && partial.path(last).pathElements.join() !== tree.path(last).pathElements.join();
  });
  console.log(`${leaves.length} leaves: ${wrong.length} edges give another root and proof; the first: ${wrong[0] ?? "none"}`);
  return wrong;
}
const six = wrongEdges([1, 2, 3, 42, 5, 6]);
const eight = wrongEdges([1, 2, 3, 42, 5, 6, 7, 8]);
const many = wrongEdges(Array.from({ length: 700 }, (_, index) => index + 1));
process.exit(six.join() === "4,5" && eight.length === 0 && many.length === 188 && many[0] === 512 ? 0 : 1);
END
node try.cjs

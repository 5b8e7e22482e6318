#!/bin/sh
# Software:  merkletreejs 0.6.0 (npm)
# Expected:  `tree.verify(tree.getProof(leaf), leaf, root)` is true for each leaf, whatever the options of the tree.
#            `complete: true` is the option that the library itself recommends, by a warning on the console.
# Seen:      With `complete: true` the proofs of 3 of 5 leaves do not verify, and likewise for many numbers of leaves
#            that are no power of two. With the default options all do.
# Hurts:     A tree that was switched on for multi-proofs refuses genuine single proofs, depending on how many entries
#            it happens to have.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund merkletreejs@0.6.0

cat >try.cjs <<'END'
const { createHash } = require("node:crypto");
const { MerkleTree } = require("merkletreejs");
const sha256 = (data) => createHash("sha256").update(data).digest();

const refused = (count, options) => {
  const leaves = Array.from({ length: count }, (_, i) => sha256(`entry ${i}`));
  const tree = new MerkleTree(leaves, sha256, options);
  return leaves.filter((leaf) => !tree.verify(tree.getProof(leaf), leaf, tree.getRoot())).length;
};
const counts = [4, 5, 6, 7, 8, 9, 10, 11, 12, 13];
const rows = counts.map((leaves) => ({
  leaves,
  "refused, default": refused(leaves, {}),
  "refused, complete": refused(leaves, { complete: true }),
}));
console.table(rows);
process.exit(refused(5, {}) === 0 && refused(5, { complete: true }) === 3 ? 0 : 1);
END
node try.cjs

#!/bin/sh
# Software:  ox 1.8.3 (npm); @ethereumjs/binarytree 10.1.3 for comparison
# Expected:  `BinaryStateTree` is the tree of the draft EIP-7864. In its reference code only an absent value and 64 zero
#            bytes have the hash zero; a value of 32 zero bytes is hashed as any other.
# Seen:      Both libraries compute the same root for a value other than zero, and different roots for the value zero.
# Cause:     ox gives the hash zero to any input of zero bytes, so a stored zero counts as absent.
# Hurts:     Once a storage slot is set to zero, the state root differs from that of other implementations.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts ox@1.8.3 @ethereumjs/binarytree@10.1.3

cat >try.mjs <<'END'
import { createBinaryTree } from "@ethereumjs/binarytree";
import { BinaryStateTree, Hex } from "ox";

const same = [];
for (const byte of [1, 0]) {
  const stem = new Uint8Array(31).fill(7);
  const value = new Uint8Array(32).fill(byte);
  const tree = BinaryStateTree.create();
  BinaryStateTree.insert(tree, Uint8Array.of(...stem, 0), value);
  const other = await createBinaryTree();
  await other.put(stem, [0], [value]);
  const roots = [BinaryStateTree.merkelize(tree), other.root()].map((root) => Hex.from(root));
  console.log(`32 bytes of ${byte}: root ${roots[0].slice(0, 18)} by ox, ${roots[1].slice(0, 18)} by ethereumjs`);
  same.push(roots[0] === roots[1]);
}
process.exit(same.join() === "true,false" ? 0 : 1);
END
timeout 60 node try.mjs

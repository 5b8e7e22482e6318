#!/bin/sh
# Software:  @liskhq/lisk-tree 0.5.0 (npm), the Merkle trees of the Lisk SDK
# Expected:  The root of a Merkle tree depends only on its leaves, whether they were given to `init` or to `append`.
# Seen:      With `init`, the roots of 1 to 12 leaves are those of RFC 6962. With `append`, they differ from the seventh
#            leaf on, without an error. `generateProof` throws for a tree of two appended leaves.
# Cause:     `append` stores new branches with wrong positions, and later appends use these positions to select the
#            subtrees that they combine.
# Hurts:     A log that grows by `append` publishes a root that a replica with the same entries cannot reproduce.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @liskhq/lisk-tree@0.5.0

cat >try.mjs <<'END'
import { createHash } from "node:crypto";
import lisk from "@liskhq/lisk-tree";

const { MerkleTree } = lisk.regularMerkleTree;
const hash = (prefix, ...parts) => createHash("sha256").update(Buffer.concat([Buffer.of(prefix), ...parts])).digest();

function rootOf(leaves) {
  if (leaves.length === 1) return hash(0, leaves[0]);
  const split = 2 ** Math.floor(Math.log2(leaves.length - 1));
  return hash(1, rootOf(leaves.slice(0, split)), rootOf(leaves.slice(split)));
}

const [leaves, grown, wrong] = [[], new MerkleTree(), { init: [], append: [] }];
let proof;
await grown.init([]);
for (let size = 1; size <= 12; size++) {
  leaves.push(Buffer.from(`entry ${size}`));
  await grown.append(leaves.at(-1));
  const built = new MerkleTree();
  await built.init(leaves);
  if (!built.root.equals(rootOf(leaves))) wrong.init.push(size);
  if (!grown.root.equals(rootOf(leaves))) wrong.append.push(size);
  if (size === 2) proof = await grown.generateProof([hash(0, leaves[0])]).catch((error) => error.message);
}
console.log("sizes with a wrong root:", wrong, "\nproof in a tree of two appended leaves:", proof);
process.exit(wrong.init.length === 0 && `${wrong.append}` === "7,8,9,10,11,12" && typeof proof === "string" ? 0 : 1);
END
timeout 60 node try.mjs

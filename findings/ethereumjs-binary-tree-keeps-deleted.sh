#!/bin/sh
# Software:  @ethereumjs/binarytree 10.1.3 (npm), the state tree of the draft EIP-7864. Its README calls it
#            experimental.
# Expected:  `del(stem, suffixes)` deletes these keys from the tree (its documentation).
# Seen:      Of two values of a stem the first is deleted. After the deletion of the second, `get` still returns it and
#            the root is unchanged.
# Cause:     When a stem becomes empty, the reference to it in the root node is not updated.
# Hurts:     Deleted state stays readable and stays in the state root, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @ethereumjs/binarytree@10.1.3

cat >try.mjs <<'END'
import { createBinaryTree } from "@ethereumjs/binarytree";

const value = new Uint8Array(32).fill(1);
const [first, second] = [1, 200].map((byte) => new Uint8Array(31).fill(byte));
const tree = await createBinaryTree();
await tree.put(first, [0], [value]);
await tree.put(second, [0, 1], [value, value]);
const seen = [];
for (const suffix of [0, 1]) {
  const root = tree.root().join();
  await tree.del(second, [suffix]);
  const [left] = await tree.get(second, [suffix]);
  seen.push(`${left ? "present" : "absent"}, ${tree.root().join() === root ? "same" : "new"} root`);
  console.log(`after the deletion of suffix ${suffix}: ${seen.at(-1)}`);
}
process.exit(seen.join("; ") === "absent, new root; present, same root" ? 0 : 1);
END
timeout 60 node try.mjs

#!/bin/sh
# Software:  @chainsafe/ssz 1.9.3 (npm), the SSZ library of the Ethereum client Lodestar
# Expected:  `sliceTo(index)` of a list view returns a new view (its documentation), so a change of the slice leaves
#            the list and its Merkle root as they are.
# Seen:      It is so for each index but the last. With the last one the list itself is returned: a push to the slice
#            lengthens the list and changes its root.
# Hurts:     Code that cuts a list at some count and builds on the slice, as for the root or proof of a variant,
#            changes the original just when the count is the full length. Later roots are wrong, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @chainsafe/ssz@1.9.3

cat >try.mjs <<'END'
import { ListBasicType, toHexString, UintNumberType } from "@chainsafe/ssz";

const Balances = new ListBasicType(new UintNumberType(8), 1024);
const kept = [0, 1, 2].map((index) => {
  const list = Balances.toViewDU([10, 20, 30]);
  const root = toHexString(list.hashTreeRoot());
  const slice = list.sliceTo(index);
  slice.push(99);
  slice.commit();
  const same = toHexString(list.hashTreeRoot()) === root;
  console.log(`push to sliceTo(${index}): the list is ${list.getAll()}, its root is ${same ? "the same" : "another"}`);
  return same;
});
process.exit(kept.join() === "true,true,false" ? 0 : 1);
END
node try.mjs

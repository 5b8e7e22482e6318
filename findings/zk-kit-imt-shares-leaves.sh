#!/bin/sh
# Software:  @zk-kit/imt 2.0.0-beta.8 (npm), an incremental Merkle tree
# Expected:  The last parameter of the constructor is a list of initial leaves (its comment). Afterwards the root is that
#            of the tree's `leaves`, and the tree's own proofs are valid.
# Seen:      Two trees are built from one array, and a leaf is inserted into the first. The array grows, and the second
#            tree lists the leaf too, under its old root. It rejects its own proofs, also that of an original leaf.
# Cause:     The array becomes the lowest level of the tree without a copy.
# Hurts:     A service that keeps the previous tree of a group beside the next one, both from the same list of members,
#            issues invalid proofs for the previous root.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @zk-kit/imt@2.0.0-beta.8

cat >try.mjs <<'END'
import { createHash } from "node:crypto";
import { IMT } from "@zk-kit/imt";

const hash = (children) => createHash("sha256").update(children.join()).digest("hex");
function insertIntoOne(name, pass) {
  const members = ["a", "b", "c"];
  const [next, previous] = [0, 1].map(() => new IMT(hash, 3, "0", 2, pass(members)));
  next.insert("d");
  const isValid = previous.verifyProof(previous.createProof(2));
  const seen = `array ${members}, other tree ${previous.leaves}, its proof of c is ${isValid ? "valid" : "invalid"}`;
  console.log(name, seen);
  return seen;
}

const copied = insertIntoOne("copies:   ", (members) => [...members]);
const shared = insertIntoOne("one array:", (members) => members);
const isSame =
  copied === "array a,b,c, other tree a,b,c, its proof of c is valid" &&
  shared === "array a,b,c,d, other tree a,b,c,d, its proof of c is invalid";
process.exit(isSame ? 0 : 1);
END
timeout 30 node try.mjs

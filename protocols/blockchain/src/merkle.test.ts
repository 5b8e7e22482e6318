/**
 * Tests Merkle trees against the test vectors of Certificate Transparency's reference implementation, and exhaustively
 * on small trees.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";

import { consistencyProof, inclusionProof, isConsistent, isIncluded, leafHash, merkleRoot } from "./merkle.ts";

const sha256 = (bytes: Uint8Array) => new Uint8Array(createHash("sha256").update(bytes).digest());
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

const LEAVES = ["", "00", "10", "2021", "3031", "40414243", "5051525354555657", "606162636465666768696a6b6c6d6e6f"].map(
  (leaf) => leafHash(sha256, Buffer.from(leaf, "hex")),
);

const ROOTS = [
  "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
  "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
  "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
  "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
  "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
  "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
  "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
  "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
  "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328",
];

test("trees have the published roots", () => {
  const roots = ROOTS.map((_, size) => hex(merkleRoot(sha256, LEAVES.slice(0, size))));
  assert.deepEqual(roots, ROOTS);
});

const treeOf = (size: number) => ({ size, root: merkleRoot(sha256, LEAVES.slice(0, size)) });

/** Yields corrupted variants of a proof. Verification must reject every one of them. */
function* damaged(proof: readonly Uint8Array[]): Generator<readonly Uint8Array[]> {
  yield [...proof, LEAVES[0]!];
  for (const i of proof.keys()) {
    yield proof.toSpliced(i, 1);
    yield proof.with(i, sha256(proof[i]!));
  }
}

test("every leaf can be proved to be in the tree, and no other leaf", () => {
  for (let size = 1; size <= LEAVES.length; size++) {
    const tree = treeOf(size);
    for (let index = 0; index < size; index++) {
      const proof = inclusionProof(sha256, LEAVES.slice(0, size), index);
      const leaf = LEAVES[index]!;
      assert.ok(isIncluded(sha256, tree, index, leaf, proof));
      assert.ok(!isIncluded(sha256, tree, index, sha256(leaf), proof));
      assert.ok(!isIncluded(sha256, tree, index + size, leaf, proof));
      for (const wrong of damaged(proof)) assert.ok(!isIncluded(sha256, tree, index, leaf, wrong));
    }
  }
});

test("every tree can be proved to have grown from every smaller one, and from no other", () => {
  for (let size = 1; size <= LEAVES.length; size++) {
    for (let old = 1; old <= size; old++) {
      const proof = consistencyProof(sha256, LEAVES.slice(0, size), old);
      const [before, after] = [treeOf(old), treeOf(size)];
      assert.ok(isConsistent(sha256, before, after, proof));
      const other = { size: old, root: sha256(before.root) };
      assert.ok(!isConsistent(sha256, other, after, proof));
      for (const wrong of damaged(proof)) {
        assert.ok(!isConsistent(sha256, before, after, wrong));
      }
    }
  }
});

test("a leaf can be large", () => {
  assert.equal(leafHash(sha256, new Uint8Array(1 << 20)).length, 32);
});

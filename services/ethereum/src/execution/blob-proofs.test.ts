import assert from "node:assert/strict";
import { test } from "node:test";

import { blobProofs } from "./blob-proofs.ts";

/** A test vector from go-ethereum's test of the point evaluation precompile. */
const commitment = "0x8f59a8d2a1a625a17f3fea0fe5eb8c896db3764f3185481bc22f91b4aaffcca25f26936857bc3a7c2539ea8ec3a952b7";
const z = "0x564c0a11a0f704f4fc3e8acfe0f8245f0ad1347b378fbf96e206da11a5d36306";
const y = "0x24d25032e67a7e6a4910df5834b8fe70e6bcfeeac0352434196bdf4b2485d5a1";
const proof = "0x873033e038326e87ed3e1276fd140253fa08e9fc25fb2d9a98527fc22a2c9612fbeafdad446cbc7bcdbdcd780af2c16a";
/**
 * The group's identity element. It is the commitment to the zero polynomial, and the proof for every constant
 * polynomial.
 */
const nothing = `0xc0${"00".repeat(47)}`;
const zero = `0x${"00".repeat(32)}`;

test("a proof holds for the value of the polynomial, and for no other one", () => {
  assert.equal(blobProofs.verifyProof(commitment, z, y, proof), true);
  assert.equal(blobProofs.verifyProof(commitment, z, zero, proof), false);
  assert.equal(blobProofs.verifyProof(commitment, zero, y, proof), false);
  assert.equal(blobProofs.verifyProof(nothing, z, zero, nothing), true);
  assert.equal(blobProofs.verifyProof(nothing, z, y, nothing), false);
  const modulus = "0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001";
  assert.throws(() => blobProofs.verifyProof(nothing, z, modulus, nothing));
  assert.throws(() => blobProofs.verifyProof(`0x${"11".repeat(48)}`, z, y, proof));
});

/**
 * Verifies KZG proofs about blobs (EIP-4844), which contracts check through a precompile. A proof shows that a
 * committed polynomial p has the value y at the point z.
 *
 * The commitment is [p(τ)]₁, where τ is the secret from Ethereum's 2023 setup ceremony, and the proof is [(p(τ) − y) /
 * (τ − z)]₁. So the proof is valid if e(commitment − [y]₁, [1]₂) = e(proof, [τ − z]₂).
 */

import type { KZG } from "@ethereumjs/util";
import { bls12_381 } from "@noble/curves/bls12-381.js";

const { G1, G2, fields, pairingBatch } = bls12_381;

/** [τ]₂, the second point of `g2_monomial` in the published result of the ceremony. */
const TAU =
  "b5bfd7dd8cdeb128843bc287230af38926187075cbfbefa81009a2ce615ac53d2914e5870cb452d2afaaab24f3499f72" +
  "185cbfee53492714734429b7b38608e23926c911cceceac9a36851477ba4c60b087041de621000edc98edada20c1def2";

/**
 * Checks that the polynomial behind `commitment` has the value `y` at `z`.
 * @throws Error if a point is not in its group, or a number is above the modulus.
 */
function verifyProof(commitment: string, z: string, y: string, proof: string): boolean {
  const [at, value] = [BigInt(z), BigInt(y)];
  const g1 = G1.Point.fromHex(commitment.slice(2)).subtract(G1.Point.BASE.multiplyUnsafe(value));
  const g2 = G2.Point.fromHex(TAU).subtract(G2.Point.BASE.multiplyUnsafe(at));
  const sides = [
    { g1, g2: G2.Point.BASE.negate() },
    { g1: G1.Point.fromHex(proof.slice(2)), g2 },
  ];
  // Leave out pairings with the identity element. They equal 1, but the library refuses to compute them.
  const factors = sides.filter((side) => !side.g1.is0() && !side.g2.is0());
  return fields.Fp12.eql(pairingBatch(factors), fields.Fp12.ONE);
}

function unused(): never {
  throw new Error("this node does not keep blobs");
}

/**
 * The KZG implementation for EthereumJS. Only `verifyProof` is needed, because this node handles transactions without
 * their blobs.
 */
export const blobProofs: KZG = {
  verifyProof,
  blobToKzgCommitment: unused,
  computeBlobProof: unused,
  verifyBlobProofBatch: unused,
  computeCells: unused,
  computeCellsAndProofs: unused,
  recoverCellsAndProofs: unused,
  verifyCellKzgProofBatch: unused,
};

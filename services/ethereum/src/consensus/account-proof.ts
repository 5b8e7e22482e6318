/** Verifies Merkle proofs of an account's state in a block (EIP-1186), for `quorate chain proof`. */

import { verifyMerkleProof } from "@ethereumjs/mpt";
import { RLP } from "@ethereumjs/rlp";
import { Account, bytesToHex, createAccountFromRLP, hexToBytes } from "@ethereumjs/util";
import { keccak_256 } from "@noble/hashes/sha3.js";

import type { Hex } from "../execution/transactions.ts";

export interface AccountProof {
  /** The block's header, encoded in RLP. Its hash is the block's hash. */
  readonly header: string;
  readonly address: string;
  /** The trie nodes on the path from the state root to the account. */
  readonly nodes: readonly string[];
}

export interface ProvedAccount {
  /** The block's hash. The proof means something only if the caller also knows this hash from a trusted source. */
  readonly block: string;
  readonly height: number;
  readonly balance: bigint;
  readonly nonce: bigint;
}

const STATE_ROOT = 3;
const HEIGHT = 8;

/**
 * Verifies a proof, and returns the account's balance and nonce.
 * @throws Error if the trie nodes do not prove the account.
 */
export async function verifyAccount(proof: AccountProof): Promise<ProvedAccount> {
  const header = bytesOf(proof.header);
  const nodes = proof.nodes.map(bytesOf);
  const fields = RLP.decode(header) as Uint8Array[];
  const root = keccak_256(nodes[0] ?? new Uint8Array(0));
  if (Buffer.compare(root, fields[STATE_ROOT]!) !== 0) {
    throw new Error("the proof begins at another root than that of the block");
  }
  const value = await verifyMerkleProof(bytesOf(proof.address), nodes, { useKeyHashing: true });
  // A null value is a valid proof that the account does not exist, so treat it as an empty account.
  const { balance, nonce } = value === null ? new Account() : createAccountFromRLP(value);
  const height = Number(`0x0${Buffer.from(fields[HEIGHT]!).toString("hex")}`);
  return { block: bytesToHex(keccak_256(header)), height, balance, nonce };
}

function bytesOf(text: string): Uint8Array {
  return hexToBytes(text as Hex);
}

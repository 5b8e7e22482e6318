/** Decodes signed transactions, caches their derived values, and computes their fees. */

import type { Common } from "@ethereumjs/common";
import { RLP } from "@ethereumjs/rlp";
import { createTxFromBlockBodyData, createTxFromRLP, isBlob4844Tx, type TypedTransaction } from "@ethereumjs/tx";
import { type Address, bytesToHex, type PrefixedHexString } from "@ethereumjs/util";

import { decodable } from "./decoding.ts";
import { keccak256 } from "./hashing.ts";
import type { Rules } from "./rules.ts";

/** A hash, an address or other bytes as a `0x`-prefixed hex string. */
export type Hex = PrefixedHexString;

/**
 * Decodes a transaction and recovers its sender.
 * @throws an EthereumJS error if the bytes are not a signed transaction for this chain.
 */
export function decodeTransaction(bytes: Uint8Array, rules: Rules): TypedTransaction {
  const tx = createTxFromRLP(decodable(bytes), { common: rules, freeze: false });
  return withSender(tx, tx.getSenderAddress());
}

/** A transaction as a block encodes it: a typed transaction's bytes, or a legacy transaction's list of fields. */
export type BlockItem = Uint8Array | Uint8Array[];

/**
 * Decodes a transaction from a block.
 * @param sender - The sender, if already known. Otherwise it is recovered from the signature.
 */
export function decodeInBlock(item: BlockItem, rules: Rules, sender?: Address): TypedTransaction {
  const tx = createTxFromBlockBodyData(item, { common: rules, freeze: false });
  return withSender(tx, sender ?? tx.getSenderAddress());
}

/**
 * Returns a transaction that was decoded under another hardfork as one under these rules. EthereumJS would instead
 * switch the transaction's rules to the block's hardfork, and all other transactions share those.
 * @throws an EthereumJS error if these rules do not allow the transaction.
 */
export function underRules(tx: TypedTransaction, rules: Common): TypedTransaction {
  if (tx.common.hardfork() === rules.hardfork()) return tx;
  return withSender(createTxFromRLP(tx.serialize(), { common: rules, freeze: false }), tx.getSenderAddress());
}

/** The hash of a transaction in a block, without decoding it. */
export function hashInBlock(item: BlockItem): Hex {
  return bytesToHex(keccak256(item instanceof Uint8Array ? item : RLP.encode(item)));
}

/**
 * Caches a transaction's sender, hash and encoding, which EthereumJS would recompute on every use. The sender need not
 * match the signature, because development chains can impersonate accounts.
 */
export function withSender(tx: TypedTransaction, sender: Address): TypedTransaction {
  const bytes = tx.serialize();
  // Cache the encoding first, because computing the hash uses it.
  tx.serialize = () => bytes;
  const hash = tx.hash();
  tx.hash = () => hash;
  tx.getSenderAddress = () => sender;
  Object.freeze(tx);
  return tx;
}

export function hashOf(tx: TypedTransaction): Hex {
  return bytesToHex(tx.hash());
}

/** The most wei that a transaction can cost its sender, including the value that it transfers. */
export function maximumCost(tx: TypedTransaction): bigint {
  return tx.value + tx.gasLimit * feeCapOf(tx) + blobGasOf(tx) * blobFeeCapOf(tx);
}

/** Returns the blob gas that a transaction uses. Blob gas is priced separately from ordinary gas. */
export function blobGasOf(tx: TypedTransaction): bigint {
  return isBlob4844Tx(tx) ? BigInt(tx.numBlobs()) * tx.common.param("blobGasPerBlob") : 0n;
}

export function blobFeeCapOf(tx: TypedTransaction): bigint {
  return isBlob4844Tx(tx) ? tx.maxFeePerBlobGas : 0n;
}

export function feeCapOf(tx: TypedTransaction): bigint {
  return "maxFeePerGas" in tx ? tx.maxFeePerGas : tx.gasPrice;
}

export function tipCapOf(tx: TypedTransaction): bigint {
  return "maxPriorityFeePerGas" in tx ? tx.maxPriorityFeePerGas : tx.gasPrice;
}

/**
 * Returns the tip that the proposer gets per unit of gas. It is negative if the transaction cannot pay the base fee.
 */
export function tipOf(tx: TypedTransaction, baseFee: bigint): bigint {
  const left = feeCapOf(tx) - baseFee;
  const tip = tipCapOf(tx);
  return left < tip ? left : tip;
}

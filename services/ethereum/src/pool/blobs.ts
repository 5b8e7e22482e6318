/**
 * Handles blob transactions (EIP-4844), which clients send together with their blobs. A block contains only the hashes
 * of the blobs' commitments. Ethereum keeps the blobs themselves for some weeks, but this node discards them, so
 * nothing here depends on their content.
 */

import { createHash } from "node:crypto";

import { RLP } from "@ethereumjs/rlp";
import { TransactionType } from "@ethereumjs/tx";

import { decodable } from "../execution/decoding.ts";
import { Rejection } from "./rejection.ts";

/** The index of the versioned hashes among a blob transaction's RLP fields. */
const HASHES = 10;
const BLOB_BYTES = 131_072;
/** The first byte of a versioned hash. The value 1 stands for a KZG commitment. */
const VERSION = 1;

/**
 * Strips the blobs from a transaction, leaving the form that goes into a block. It accepts both the wrapper from before
 * Osaka and that of EIP-7594, which has a version number after the transaction.
 * @throws Rejection if the blobs are missing or do not match the transaction's hashes.
 */
export function withoutBlobs(bytes: Uint8Array): Uint8Array {
  if (bytes[0] !== TransactionType.BlobEIP4844) return bytes;
  const [transaction, ...rest] = itemsOf(bytes.subarray(1));
  if (!Array.isArray(transaction)) throw new Rejection("missing sidecar in blob transaction");
  const [blobs, commitments] = rest.slice(-3);
  const hashes: unknown = transaction[HASHES];
  const isComplete =
    isListOfBytes(hashes) &&
    isListOfBytes(blobs) &&
    isListOfBytes(commitments) &&
    blobs.length === hashes.length &&
    blobs.every(({ length }) => length === BLOB_BYTES) &&
    commitments.length === hashes.length &&
    commitments.every((each, i) => Buffer.compare(versionedHash(each), hashes[i]!) === 0);
  if (!isComplete) throw new Rejection("blob sidecar does not match the hashes of the transaction");
  return Buffer.concat([bytes.subarray(0, 1), RLP.encode(transaction)]);
}

function itemsOf(bytes: Uint8Array): readonly unknown[] {
  try {
    const items = RLP.decode(decodable(bytes));
    if (Array.isArray(items)) return items;
  } catch {
    // Malformed RLP gets the same rejection as a value that is not a list.
  }
  throw new Rejection("rlp: invalid blob transaction");
}

function isListOfBytes(value: unknown): value is readonly Uint8Array[] {
  return Array.isArray(value) && value.every((each) => each instanceof Uint8Array);
}

function versionedHash(commitment: Uint8Array): Uint8Array {
  const hash = createHash("sha256").update(commitment).digest();
  hash[0] = VERSION;
  return hash;
}

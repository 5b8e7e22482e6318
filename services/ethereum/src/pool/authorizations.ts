/**
 * Reads a transaction's EIP-7702 authorizations. The pool needs them because, like a transaction, each one increments
 * the nonce of the account that signed it.
 */

import { isEOACode7702Tx, type TypedTransaction } from "@ethereumjs/tx";
import {
  Address,
  bytesToBigInt,
  eoaCode7702AuthorizationHashedMessageToSign,
  type EOACode7702AuthorizationListBytesItem,
  publicToAddress,
} from "@ethereumjs/util";

import { fastestRecovery } from "../execution/signatures.ts";

export interface Authorization {
  readonly authority: Address;
  readonly nonce: bigint;
}

const recover = fastestRecovery();

/**
 * Returns a transaction's authorizations that are validly signed for this chain, in order. Each takes effect only if
 * its account's nonce matches.
 */
export function authorizationsOf(tx: TypedTransaction): readonly Authorization[] {
  if (!isEOACode7702Tx(tx)) return [];
  const chains = new Set([0n, tx.common.chainId()]);
  return tx.authorizationList
    .filter(([chainId]) => chains.has(bytesToBigInt(chainId)))
    .flatMap((item) => {
      const authority = authorityOf(item);
      return authority === undefined ? [] : [{ authority, nonce: bytesToBigInt(item[2]) }];
    });
}

/** Recovers the account that signed an authorization. Returns undefined if the signature is invalid. */
function authorityOf(item: EOACode7702AuthorizationListBytesItem): Address | undefined {
  const [chainId, address, nonce, yParity, r, s] = item;
  try {
    const hash = eoaCode7702AuthorizationHashedMessageToSign([chainId, address, nonce]);
    return new Address(publicToAddress(recover(hash, bytesToBigInt(yParity), r, s)));
  } catch {
    return undefined;
  }
}

/**
 * A development chain's wallet. It signs transactions for the funded accounts, and fakes signatures for impersonated
 * ones.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { type Address, bytesToBigInt } from "@ethereumjs/util";

import { withSender } from "../execution/transactions.ts";

export class Wallet {
  readonly impersonated: Set<string> = new Set();
  /** Whether any account may be impersonated. */
  impersonatesAll = false;
  private readonly keys: ReadonlyMap<string, Uint8Array>;

  constructor(keys: ReadonlyMap<string, Uint8Array>) {
    this.keys = keys;
  }

  get addresses(): readonly string[] {
    return [...this.keys.keys()];
  }

  /**
   * Signs a transaction for `sender`. Returns undefined if the wallet has no key for that account and does not
   * impersonate it.
   */
  sign(tx: TypedTransaction, sender: Address): TypedTransaction | undefined {
    const key = this.keys.get(sender.toString());
    if (key !== undefined) return withSender(tx.sign(key), sender);
    if (!this.impersonatesAll && !this.impersonated.has(sender.toString())) return undefined;
    return impersonate(tx, sender);
  }

  /** Returns an account's private key, or undefined if the account is not in the wallet. */
  keyOf(signer: Address): Uint8Array | undefined {
    return this.keys.get(signer.toString());
  }
}

/**
 * Gives a transaction a fake signature and attributes it to `sender`. The signature contains the sender's address, so
 * that equal transactions from different senders get different hashes.
 */
export function impersonate(tx: TypedTransaction, sender: Address): TypedTransaction {
  return withSender(tx.addSignature(0n, bytesToBigInt(sender.bytes), 1n, true), sender);
}

/** Signs for the funded accounts of a development chain, and sends for accounts that it impersonates. */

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

  /** Undefined if the account has no key here and is not impersonated. */
  sign(tx: TypedTransaction, sender: Address): TypedTransaction | undefined {
    const key = this.keys.get(sender.toString());
    if (key !== undefined) return withSender(tx.sign(key), sender);
    if (!this.impersonatesAll && !this.impersonated.has(sender.toString())) return undefined;
    return impersonate(tx, sender);
  }

  /** Undefined for an account that is not in the wallet. */
  keyOf(signer: Address): Uint8Array | undefined {
    return this.keys.get(signer.toString());
  }
}

/** The signature is not a real one, but different for each sender, and so is the hash of the transaction. */
export function impersonate(tx: TypedTransaction, sender: Address): TypedTransaction {
  return withSender(tx.addSignature(0n, bytesToBigInt(sender.bytes), 1n, true), sender);
}

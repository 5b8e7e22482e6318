/** The rules of an engine as functions of the headers alone. Nodes and light clients share them. */

import type { Header } from "./block.ts";
import type { Validator } from "./seals.ts";
import type { Address, Crypto, Hash } from "./crypto.ts";

export interface Rules<S> {
  /** The state after the first block. @throws RangeError if no chain can begin with it. */
  initial(genesis: Header): S;

  /**
   * The state after `header`, or a sentence with the rule that it breaks.
   *
   * @param before - The state after the parent.
   */
  next(before: S, header: Header): S | string;

  /** Whether the proof of `header` is complete and correct. */
  isProven(before: S, header: Header, hash: Hash): boolean;

  /** Total weight of the chain: the heaviest one wins. */
  weightOf(state: S): bigint;

  /** Those that may propose and vote after a block with this state. */
  validatorsOf(state: S): readonly Validator[];
}

/** Used by engines with one signature for each block: that of its proposer. */
export function isSignedByProposer(crypto: Crypto, header: Header, hash: Hash): boolean {
  const { signatures } = header.proof;
  const [signed] = signatures;
  if (signatures.length !== 1 || signed?.signer !== header.proposer) return false;
  return crypto.verify(signed.signer, hash, signed.signature);
}

export function equalPower(addresses: readonly Address[]): readonly Validator[] {
  return addresses.map((address) => ({ address, power: 1 }));
}

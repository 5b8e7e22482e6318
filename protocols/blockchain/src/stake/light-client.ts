/**
 * Verifies a header of a chain under proof of stake without those between, as the light client of Tendermint does (Braithwaite
 * et al. 2020, arXiv 2010.07031).
 *
 * If more than a third of the power at a trusted header has signed a later one, a correct validator has. This holds as long
 * as the validators can be punished, so a trusted header is of use for a limited time only: keys of validators that have
 * left could sign another chain (a long-range attack).
 */

import type { Header } from "../block.ts";
import type { Crypto } from "../crypto.ts";
import { hashOf, stateHashOf } from "../hashing.ts";
import type { Checkpoint, Verified } from "../verification.ts";
import type { StakeRules } from "./rules.ts";
import type { StakeState } from "../state.ts";
import { totalPower } from "./validators.ts";

/** `tooFar`: too many validators have changed. The client verifies a header between first. */
export type Skipped =
  | { readonly type: "verified"; readonly header: Verified<StakeState> }
  | { readonly type: "tooFar" }
  | { readonly type: "invalid"; readonly fault: string };

export interface TrustingPeriod {
  readonly nowS: number;
  /** Shorter than the time for which stakes stay locked. */
  readonly trustingS: number;
}

export function skipTo(
  rules: StakeRules,
  crypto: Crypto,
  trusted: Verified<StakeState>,
  { header, before }: Checkpoint<StakeState>,
  { nowS, trustingS }: TrustingPeriod,
): Skipped {
  const invalid = (fault: string): Skipped => ({ type: "invalid", fault });
  if (trusted.header.timestamp + trustingS <= nowS) return invalid("the trusted header is too old");
  if (header.height <= trusted.header.height) return invalid("the header is not a later one");
  if (header.stateHash !== stateHashOf(crypto, before)) return invalid("the state is another one");
  const hash = hashOf(crypto, header);
  if (!rules.isProven(before, header, hash))
    return invalid("two thirds have not signed the header");
  if (!isTrusted(trusted.state, header)) return { type: "tooFar" };
  const state = rules.next(before, header);
  if (typeof state === "string") return invalid(state);
  return { type: "verified", header: { hash, header, state } };
}

/** Whether more than a third of the trusted power has signed. The signatures have been verified. */
function isTrusted({ validators }: StakeState, { proof }: Header): boolean {
  const signers = new Set(proof.signatures.map(({ signer }) => signer));
  const signed = validators.filter(({ address }) => signers.has(address));
  return 3 * totalPower(signed) > totalPower(validators);
}

/** The genesis block of a proof-of-stake chain. */

import type { Block } from "../block.ts";
import type { Validator } from "../seals.ts";
import type { Crypto } from "../crypto.ts";
import { type GenesisFields, genesisBlock } from "../hashing.ts";

/**
 * Creates the genesis block of a proof-of-stake chain.
 * @example
 * const validators = [{ address: "a", power: 10 }];
 * const genesis = stakeGenesis(fakeCrypto, validators, { timestamp: 0, payload: new Uint8Array() });
 */
export function stakeGenesis(crypto: Crypto, validators: readonly Validator[], first: GenesisFields): Block {
  const seal = { type: "stake", updates: validators, evidence: [], absent: [], vote: undefined } as const;
  return genesisBlock(crypto, seal, first);
}

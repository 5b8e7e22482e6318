/** Derives the consensus engine's genesis block from a chain's settings. Its hash tells one chain from another. */

import type { GenesisFields, Hash } from "@quorate/blockchain";

import type { ChainSettings } from "../execution-client.ts";
import type { BlockTiming } from "../genesis/parameters.ts";
import { withStakes } from "../staking/contract.ts";
import { createEngine, type EngineOptions } from "./engines.ts";

interface GenesisOptions extends Pick<EngineOptions, "kind" | "validators" | "timing"> {
  readonly chain: ChainSettings;
}

/** Returns the chain's settings. Under proof of stake, it adds the initial validators' stakes to the genesis state. */
export function chainOf({ kind, chain, validators }: GenesisOptions): ChainSettings {
  if (kind !== "proof-of-stake") return chain;
  return { ...chain, genesis: withStakes(chain.genesis, validators) };
}

/** @param chain - The result of {@link chainOf}. */
export function genesisFieldsOf(chain: ChainSettings, timing: BlockTiming | undefined): GenesisFields {
  return { timestamp: chain.genesis.timestamp, payload: fingerprintOf(chain, timing) };
}

export function genesisHashOf(options: GenesisOptions): Hash {
  const { kind, validators, timing } = options;
  const first = genesisFieldsOf(chainOf(options), timing);
  return createEngine({ kind, validators, signer: undefined, first }).genesisHash;
}

/**
 * Serializes the chain's rules, timing and initial accounts. The result goes into the engine's genesis block, so that
 * chains with different settings get different hashes. A later hardfork is left out, because it is scheduled while the
 * chain runs.
 */
function fingerprintOf({ genesis, ...rules }: ChainSettings, timing: BlockTiming = {}): Uint8Array {
  const accounts = [...genesis.accounts];
  const text = JSON.stringify(
    { ...rules, osakaTime: undefined, ...timing, ...genesis, accounts },
    (_key, value: unknown) => {
      return typeof value === "bigint" ? value.toString() : value;
    },
  );
  return Buffer.from(text);
}

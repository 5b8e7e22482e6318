/** Works on the chain in a stopped node's data directory, for the commands that move it out of a cluster. */

import { checkGenesis } from "./consensus/consensus-adapter.ts";
import { storedBlock } from "./consensus/engine-blocks.ts";
import { genesisHashOf } from "./consensus/genesis-block.ts";
import { addressOf } from "./consensus/identity.ts";
import { networkChain } from "./consensus/network-node.ts";
import { chainPlanOf } from "./genesis/chain-plan.ts";
import { localKey } from "./local-chain.ts";
import type { EthereumSettings } from "./settings.ts";
import { chainDirectory } from "./storage/directory.ts";
import { checkVersion } from "./storage/format.ts";
import { LevelStore } from "./storage/level-store.ts";
import type { Store } from "./storage/store.ts";
import { GUARD_PREFIX } from "./sync/signing-guard.ts";

/** A founder of a cluster that ran its chain without `--validators`, and so derived the keys from their names. */
export interface DerivedValidator {
  readonly name: string;
  readonly address: string;
  /** The private key, as 64 hex digits. */
  readonly key: string;
}

/**
 * Returns the initial validators of a chain if their keys follow from these names, and otherwise none.
 * @param directory - The directory of the chain's store.
 * @throws HostError if this release cannot read the chain.
 */
export function derivedValidators(
  directory: string,
  founders: readonly string[],
): Promise<readonly DerivedValidator[]> {
  const validators = validatorsNamed(founders);
  return withStore(directory, async (store) => {
    const proposer = (await storedBlock(store, 1))?.proposer;
    for (const { address } of validators) {
      // Before the first block, only the signing guard shows with which key the node has run.
      if (address === proposer || (await store.get(GUARD_PREFIX + address)) !== undefined) return validators;
    }
    return [];
  });
}

/**
 * Checks that a directory has the chain which `quorate up` runs with these settings and nodes.
 * @throws ForeignChain if it has another one; HostError if this release cannot read it.
 */
export function checkLocalChain(dataDir: string, given: EthereumSettings, names: readonly string[]): Promise<void> {
  const plan = chainPlanOf({ ...given, validators: validatorsNamed(names).map(({ address }) => address) });
  const { kind } = plan;
  return withStore(chainDirectory(dataDir), async (store) => {
    if (kind !== "dev") await checkGenesis(store, genesisHashOf({ ...plan, kind, chain: networkChain(plan) }));
  });
}

/** Makes a validator wait before it signs, as on a new disk, because its record of its signatures may be outdated. */
export function forgetSigning(dataDir: string): Promise<void> {
  return withStore(chainDirectory(dataDir), async (store) => {
    const guards = await store.keys({ gte: `${GUARD_PREFIX}0x`, lt: `${GUARD_PREFIX}0y`, limit: Infinity });
    await store.write(guards.map((key) => [key, undefined]));
  });
}

function validatorsNamed(names: readonly string[]): readonly DerivedValidator[] {
  return names.map((name) => ({ name, address: addressOf(localKey(name)), key: localKey(name).toHex() }));
}

async function withStore<T>(directory: string, use: (store: Store) => Promise<T>): Promise<T> {
  const store = await LevelStore.open(directory);
  try {
    await checkVersion(store);
    return await use(store);
  } finally {
    await store.close();
  }
}

/**
 * A chain's rules: its id, and a single hardfork that applies from the genesis block on.
 *
 * EthereumJS copies the rules and merges all hardforks' parameters again for each transaction, which takes longer than
 * decoding the transaction. It also searches lists at each instruction. Our rules never change, so all blocks and
 * transactions share one object that answers from precomputed sets.
 */

import { paramsBlock } from "@ethereumjs/block";
import {
  type ChainConfig,
  Common,
  type CustomCrypto,
  Hardfork,
  type HardforkTransitionConfig,
  Mainnet,
  type ParamsDict,
} from "@ethereumjs/common";
import { paramsEVM } from "@ethereumjs/evm";
import { paramsTx } from "@ethereumjs/tx";
import { MAX_UINT64 } from "@ethereumjs/util";
import { paramsVM } from "@ethereumjs/vm";

import type { ExecutionParameters, HardforkName } from "../genesis/parameters.ts";
import { blobProofs } from "./blob-proofs.ts";
import { keccak256 } from "./hashing.ts";
import { fastestRecovery } from "./signatures.ts";

const customCrypto: CustomCrypto = { ecrecover: fastestRecovery(), keccak256, kzg: blobProofs };

export class Rules extends Common {
  /** Whether the base fee stays at 0. */
  readonly freeGas: boolean;
  /** The most gas that a block's transactions may use, whatever its header says. */
  readonly usableGas: bigint;
  private readonly isComplete: boolean = false;
  // These caches are still undefined while the base class's constructor runs, so the methods below fall back to
  // `super`.
  private readonly parameters: ReadonlyMap<string, bigint> | undefined;
  /** The active EIPs. */
  private readonly proposals: ReadonlySet<number> | undefined;
  /** The names of all hardforks up to and including this chain's. */
  private readonly passed: ReadonlySet<string> | undefined;

  constructor(parameters: ExecutionParameters) {
    const { chainId, hardfork, codeSizeLimit, transactionGasLimit } = parameters;
    super({ chain: chainOf(chainId, hardfork), hardfork, customCrypto });
    for (const params of [paramsBlock, paramsTx, paramsEVM, paramsVM]) this.updateParams(params);
    this.freeGas = parameters.freeGas ?? false;
    this.usableGas = parameters.usableGas ?? MAX_UINT64;
    if (transactionGasLimit !== undefined) {
      this.updateParams({ 7825: { maxTransactionGasLimit: transactionGasLimit } });
    }
    if (codeSizeLimit !== undefined) {
      // The library files EIP-170's limit under the number of its hardfork, Spurious Dragon (EIP-607).
      this.updateParams({ 607: { maxCodeSize: codeSizeLimit }, 3860: { maxInitCodeSize: 2 * codeSizeLimit } });
    }
    const names = Object.keys(this._paramsCache);
    this.parameters = new Map(names.map((name) => [name, super.param(name)]));
    this.proposals = new Set(this._activatedEIPsCache);
    const hardforks = this.hardforks().map(({ name }) => name);
    this.passed = new Set(hardforks.filter((name) => super.gteHardfork(name)));
    this.isComplete = true;
  }

  override copy(): this {
    return this;
  }

  override updateParams(params: ParamsDict): void {
    if (!this.isComplete) super.updateParams(params);
  }

  override param(name: string): bigint {
    return this.parameters?.get(name) ?? super.param(name);
  }

  override isActivatedEIP(eip: number): boolean {
    return this.proposals?.has(eip) ?? super.isActivatedEIP(eip);
  }

  override gteHardfork(hardfork: string): boolean {
    return this.passed?.has(hardfork) ?? super.gteHardfork(hardfork);
  }
}

function chainOf(chainId: number, last: HardforkName): ChainConfig {
  const names = Mainnet.hardforks.map(({ name }) => name);
  const hardforks = Mainnet.hardforks
    .slice(0, names.indexOf(last) + 1)
    .filter(({ name }) => name !== Hardfork.Dao)
    .map(({ name, timestamp }): HardforkTransitionConfig => {
      return timestamp === undefined ? { name, block: 0 } : { name, block: null, timestamp: 0 };
    });
  return {
    name: "quorate",
    chainId,
    genesis: { gasLimit: 0, difficulty: 0, nonce: "0x0000000000000000", extraData: "0x" },
    hardforks,
    bootstrapNodes: [],
    consensus: { type: "pos", algorithm: "casper", casper: {} },
  };
}

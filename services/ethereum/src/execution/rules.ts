/**
 * A chain's rules: its id, and one hardfork. A chain that changes its hardfork has one such object for each.
 *
 * EthereumJS copies the rules and merges all hardforks' parameters again for each transaction, which takes longer than
 * decoding the transaction. It also searches lists at each instruction. Our rules never change, so all of a hardfork's
 * blocks and transactions share one object, which remembers its answers.
 */

import { type BlockHeader, paramsBlock } from "@ethereumjs/block";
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

import type { ChainTransition, ExecutionParameters, HardforkName } from "../genesis/parameters.ts";
import { blobProofs } from "./blob-proofs.ts";
import { keccak256 } from "./hashing.ts";
import { fastestRecovery } from "./signatures.ts";

const customCrypto: CustomCrypto = { ecrecover: fastestRecovery(), keccak256, kzg: blobProofs };

export class Rules extends Common {
  /** Whether the base fee stays at 0. */
  readonly freeGas: boolean;
  /** The most gas that a block's transactions may use, whatever its header says. */
  readonly usableGas: bigint;
  /** The Unix time in seconds from which these rules apply, or 0 for those with which the chain begins. */
  readonly activationTime: number;
  /** The rules of the hardfork that follows this one, if one is scheduled. */
  readonly next: Rules | undefined;
  private readonly previous: Rules | undefined;
  private readonly transitions: readonly ChainTransition[];
  private readonly isComplete: boolean = false;

  /** Creates the rules with which a chain begins. `previous` is given only for those of a later hardfork. */
  constructor(parameters: ExecutionParameters, previous?: Rules) {
    const { chainId, hardfork, osakaTime, codeSizeLimit, transactionGasLimit } = parameters;
    super({ chain: chainOf(chainId, hardfork, osakaTime), hardfork, customCrypto });
    this.previous = previous;
    this.transitions = parameters.transitions ?? [];
    this.activationTime = previous === undefined ? 0 : osakaTime!;
    const isLast = osakaTime === undefined || hardfork === "osaka";
    this.next = isLast ? undefined : new Rules({ ...parameters, hardfork: "osaka" }, this);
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
    this.isComplete = true;
    this.param = memoized(this.param.bind(this));
    this.isActivatedEIP = memoized(this.isActivatedEIP.bind(this));
    this.gteHardfork = memoized(this.gteHardfork.bind(this));
  }

  /** Returns the chain's rules for a block with this timestamp, in Unix seconds. */
  at(timestamp: number | bigint): Rules {
    if (timestamp < this.activationTime) return this.previous!.at(timestamp);
    return this.next !== undefined && timestamp >= this.next.activationTime ? this.next.at(timestamp) : this;
  }

  /** Returns the gas limit of the block after `parent`. It is the parent's, unless a transition changes it. */
  gasLimitAfter(parent: BlockHeader): bigint {
    const next = Number(parent.number) + 1;
    return BigInt(this.transitions.find(({ block }) => block === next)?.gasLimit ?? parent.gasLimit);
  }

  override copy(): this {
    return this;
  }

  override updateParams(params: ParamsDict): void {
    if (!this.isComplete) super.updateParams(params);
  }
}

function memoized<K, V>(compute: (key: K) => V): (key: K) => V {
  const known = new Map<K, V>();
  return (key) => known.get(key) ?? known.set(key, compute(key)).get(key)!;
}

function chainOf(chainId: number, last: HardforkName, osakaTime: number = 0): ChainConfig {
  const names = Mainnet.hardforks.map(({ name }) => name);
  const hardforks = Mainnet.hardforks
    .slice(0, names.indexOf(last) + 1)
    .filter(({ name }) => name !== Hardfork.Dao)
    .map(({ name, timestamp }): HardforkTransitionConfig => {
      if (timestamp === undefined) return { name, block: 0 };
      return { name, block: null, timestamp: name === Hardfork.Osaka ? osakaTime : 0 };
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

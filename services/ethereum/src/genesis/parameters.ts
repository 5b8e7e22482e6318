/** The parameters of a chain that a genesis file or a flag can set. A parameter that is undefined has its default. */

/**
 * The supported hardforks. Both include the system writes at the start of a block (EIP-2935, EIP-4788). Later hardforks
 * are left out because they are still being specified, and libraries and nodes disagree about what a transfer costs
 * under them.
 */
export type HardforkName = "prague" | "osaka";

/** When the consensus engine creates blocks. */
export interface BlockTiming {
  /** The least time between two blocks. */
  readonly blockPeriodSeconds?: number | undefined;
  /** The time between two blocks while no transaction is waiting. */
  readonly emptyBlockPeriodSeconds?: number | undefined;
  /**
   * How long validators wait for a block's first proposal before they turn to the next proposer. It is also a
   * transaction's time limit.
   */
  readonly requestTimeoutSeconds?: number | undefined;
  /** Votes on validators that have not reached a majority are discarded every so many blocks. */
  readonly epochBlocks?: number | undefined;
}

/**
 * A change of a `bft` or proof-of-stake chain from a given block on. It is an entry of `config.transitions` in Besu's
 * genesis files.
 */
export interface ChainTransition extends Omit<BlockTiming, "epochBlocks"> {
  readonly block: number;
  readonly gasLimit?: number | undefined;
  /** The validators from that block on, sorted. */
  readonly validators?: readonly string[] | undefined;
  /** The name of a restart from a backup that ends with the block before. */
  readonly restart?: string | undefined;
}

/** How blocks are executed. */
export interface ExecutionParameters {
  readonly chainId: number;
  /** The hardfork with which the chain begins. */
  readonly hardfork: HardforkName;
  /** For a chain that begins with Prague, the Unix time in seconds from which its blocks follow Osaka. */
  readonly osakaTime?: number | undefined;
  /** Keeps the base fee at 0, so that an account needs no ether to send transactions. */
  readonly freeGas?: boolean | undefined;
  /** The largest contract in bytes (EIP-170). Its creation code may be twice as large (EIP-3860). Default: 24,576. */
  readonly codeSizeLimit?: number | undefined;
  /** The most gas that one transaction may have under Osaka (EIP-7825). Default: 2^24. */
  readonly transactionGasLimit?: number | undefined;
  /**
   * The most gas that a block's transactions may use, even if its header has a higher limit. Default: no such bound.
   */
  readonly usableGas?: bigint | undefined;
  /** The chain's later changes, of which execution needs the gas limits. */
  readonly transitions?: readonly ChainTransition[] | undefined;
}

/**
 * The `usableGas` of every chain with validators. Besu's genesis files often have a gas limit near 2^53. That much gas
 * buys gigabytes of memory, and instructions that run for hours and cannot be interrupted, so one transaction could
 * halt every validator. Ten times Ethereum's usual limit is more than this EVM can execute of ordinary transactions in
 * a second.
 */
export const NETWORK_GAS = 300_000_000n;

/** The lowest and the highest value of each numeric parameter, for flags and genesis files alike. */
export const RANGES: Readonly<Record<"chainId" | "seconds" | "codeSize" | "gas", readonly [number, number]>> = {
  chainId: [1, Number.MAX_SAFE_INTEGER],
  seconds: [1, 86_400],
  codeSize: [1, 2 ** 31 - 1],
  gas: [21_000, Number.MAX_SAFE_INTEGER],
};

/** The last second of the year 9999. A larger timestamp was probably meant as milliseconds. */
export const LATEST_TIME = 253_402_300_799;

/** The chain id of Hardhat and anvil, which their tools expect of a local chain. */
export const DEFAULT_CHAIN_ID = 31_337;

/**
 * The floor for the base fee, unless gas is free. EIP-1559 cannot lower a fee of 7 wei any further, because the
 * decrease rounds to zero. A fee of 0 would make ethers send legacy transactions, which cannot carry EIP-7702
 * authorizations.
 */
export const LOWEST_BASE_FEE = 7n;

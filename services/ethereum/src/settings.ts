import { file, oneOf, origins, parsedText, type SettingTable, toggle, wholeNumber } from "@quorate/service/settings";

import { RANGES } from "./genesis/parameters.ts";
import { type ListedPeer, parsePeers } from "./peers/listed-peer.ts";

/** The protocols that produce the blocks of an Ethereum chain. `dev`: a single node without consensus. */
const CHAINS = ["dev", "bft", "proof-of-authority", "proof-of-stake", "proof-of-work"] as const;

/** A block that the operator knows to be in the true chain, with its hash as JSON-RPC shows it. */
export interface TrustedBlock {
  readonly height: number;
  readonly hash: string;
}

export interface EthereumSettings {
  /** The kind of chain. If it is empty, {@link chainKindOf} picks a default. */
  readonly chain: "" | (typeof CHAINS)[number];
  /** This setting and the following ones are "" if they were not given. The genesis file or a default then decides. */
  readonly chainId: number | "";
  readonly hardfork: "prague" | "osaka" | "";
  /** The least time between two blocks, in seconds. */
  readonly blockPeriod: number | "";
  /** The time between two blocks while no transaction is waiting, in seconds. */
  readonly emptyBlockPeriod: number | "";
  readonly blockGasLimit: number | "";
  readonly transactionGasLimit: number | "";
  readonly codeSizeLimit: number | "";
  readonly freeGas: boolean;
  readonly fundPublicKeys: boolean;
  /** It is "" if it was not given, because the default depends on the chain. */
  readonly ethereumOrigins: "" | "*" | readonly string[];
  /** The addresses of the initial validators. Every chain but a development chain needs them. */
  readonly validators: readonly string[];
  /** The nodes to connect to. */
  readonly peers: readonly ListedPeer[];
  readonly acceptFollowers: boolean;
  /** A recent block as `HEIGHT:HASH`, or "". */
  readonly trustedBlock: string;
  readonly genesisFile: string;
  /** How many blocks' states to keep before the last finalized block. With 0, all are kept. */
  readonly stateHistory: number;
  readonly permissionsAccountsConfigFile: string;
  readonly validatorKeyFile: string;
  readonly validatorPasswordFile: string;
  readonly followerKeyFile: string;
  readonly followerPasswordFile: string;
}

export const settings: SettingTable<EthereumSettings> = {
  chain: {
    argument: "<kind>",
    description:
      "kind of the Ethereum chain: dev (for tests; forgets its blocks at each stop), bft (recommended for a consortium), proof-of-authority (default with --validators), proof-of-stake or proof-of-work",
    ...oneOf(CHAINS),
    fallback: "",
  },
  chainId: {
    argument: "<number>",
    description: "id of the Ethereum chain, which wallets show and signatures contain (default: 31337)",
    ...wholeNumber("a whole number", ...RANGES.chainId),
    fallback: "",
  },
  hardfork: {
    argument: "<name>",
    description: "Ethereum hardfork whose rules apply from the first block on (default: osaka)",
    ...oneOf(["prague", "osaka"]),
    fallback: "",
  },
  blockPeriod: {
    argument: "<seconds>",
    description: "least time between two Ethereum blocks (default: 1; with --chain dev, a block for each transaction)",
    ...wholeNumber("a whole number of seconds", ...RANGES.seconds),
    fallback: "",
  },
  emptyBlockPeriod: {
    argument: "<seconds>",
    description: "time between two Ethereum blocks while no transaction is waiting",
    ...wholeNumber("a whole number of seconds", ...RANGES.seconds),
    fallback: "",
  },
  blockGasLimit: {
    argument: "<gas>",
    description: "most gas in one Ethereum block (default: 30000000)",
    ...wholeNumber("a whole number", ...RANGES.gas),
    fallback: "",
  },
  transactionGasLimit: {
    argument: "<gas>",
    description: "most gas in one Ethereum transaction (default: 16777216, as in EIP-7825)",
    ...wholeNumber("a whole number", ...RANGES.gas),
    fallback: "",
  },
  codeSizeLimit: {
    argument: "<bytes>",
    description: "size of the largest Ethereum contract (default: 24576, as in EIP-170)",
    ...wholeNumber("a whole number of bytes", ...RANGES.codeSize),
    fallback: "",
  },
  freeGas: toggle("keep Ethereum's base fee at 0, so that accounts need no ether to send transactions"),
  fundPublicKeys: toggle(
    "let a new validator run a chain that gives ether to Hardhat's accounts, although everybody knows their keys",
  ),
  ethereumOrigins: {
    argument: "<list>",
    description:
      "origins of web pages that may use the Ethereum port: https://app.example.com,… or * (default: * with --chain dev, otherwise none)",
    ...origins,
    fallback: "",
  },
  validators: {
    argument: "<list>",
    description: "addresses of the Ethereum chain's initial validators; must be the same on every node",
    ...parsedText("a comma-separated list of addresses, 0x… with 40 digits", (list) => {
      const addresses = list.toLowerCase().split(",");
      return addresses.every((each) => /^0x[0-9a-f]{40}$/.test(each)) ? addresses : undefined;
    }),
    fallback: [],
  },
  peers: {
    argument: "<nodes>",
    description:
      "nodes of the Ethereum chain that this node connects to: [0xADDRESS@]HOST:PORT,… with their ethereum-peer ports",
    ...parsedText("a comma-separated list of different HOST:PORT or 0xADDRESS@HOST:PORT", parsePeers),
    fallback: [],
    isPerNode: true,
  },
  acceptFollowers: toggle("exchange blocks and transactions with any node that connects to the ethereum-peer port"),
  trustedBlock: {
    argument: "<block>",
    description: "a recent block of the Ethereum chain as HEIGHT:HASH; the node serves no history that lacks it",
    ...parsedText("HEIGHT:HASH, with a height above 0 and a hash of 0x and 64 digits", (block) => {
      return /^[1-9]\d{0,13}:0x[0-9a-f]{64}$/i.test(block) ? block.toLowerCase() : undefined;
    }),
    fallback: "",
    isPerNode: true,
  },
  genesisFile: file(
    "genesis file in the format of go-ethereum or Besu, with the Ethereum chain's parameters and initial accounts",
  ),
  stateHistory: {
    argument: "<blocks>",
    description: "number of recent blocks whose state a chain with validators keeps: at least 128, or 0 for all",
    ...wholeNumber("0, or a whole number of at least 128", 0, 2 ** 32),
    fallback: 0,
  },
  permissionsAccountsConfigFile: file(
    'file in Besu\'s format with the only accounts whose Ethereum transactions this node takes: accounts-allowlist=["0x…"]',
  ),
  validatorKeyFile: {
    ...file("the key that signs this node's Ethereum blocks: an encrypted keystore, or 64 hex digits"),
    isPerNode: true,
  },
  validatorPasswordFile: { ...file("file with the password of --validator-key-file"), isPerNode: true },
  followerKeyFile: { ...file("the key by which a validator lists this follower"), isPerNode: true },
  followerPasswordFile: { ...file("file with the password of --follower-key-file"), isPerNode: true },
};

/**
 * Returns the kind of chain that the settings describe. With validators, the default is proof of authority. Without
 * any, only a development chain is possible, but a node runs one only if `--chain` asks for it.
 */
export function chainKindOf({
  chain,
  validators,
}: Pick<EthereumSettings, "chain" | "validators">): (typeof CHAINS)[number] {
  return chain || (validators.length === 0 ? "dev" : "proof-of-authority");
}

/** A chain counts as stalled if its next block has been due for this long. */
export const STALLED_SECONDS = 60;

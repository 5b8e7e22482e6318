/** Reads the `config` object of a genesis file: the chain's id, its hardfork, its limits and its consensus protocol. */

import { type BlockTiming, type ChainTransition, LATEST_TIME, NETWORK_GAS, RANGES } from "./parameters.ts";
import type { Section } from "./section.ts";

export interface ChainConfig {
  readonly chainId: number | undefined;
  /** The latest hardfork that applies from block 0, if it is one that this node can run. */
  readonly hardfork: "prague" | "osaka" | undefined;
  /** The key of that hardfork, such as `londonBlock`. */
  readonly lastFork: string | undefined;
  /** The Unix time in seconds at which Osaka begins, if that is after block 0. */
  readonly osakaTime: number | undefined;
  readonly transitions: readonly ChainTransition[];
  readonly freeGas: boolean | undefined;
  readonly codeSizeLimit: number | undefined;
  /** The kind of chain that the file's consensus section maps to. */
  readonly kind: (typeof ENGINES)[keyof typeof ENGINES] | undefined;
  readonly timing: BlockTiming;
}

const ENGINES = { clique: "proof-of-authority", qbft: "bft", ibft2: "bft" } as const;

/** The keys that schedule a hardfork, oldest first. */
const FORKS = [
  "homesteadBlock",
  "daoForkBlock",
  "eip150Block",
  "eip155Block",
  "eip158Block",
  "byzantiumBlock",
  "constantinopleBlock",
  "constantinopleFixBlock",
  "petersburgBlock",
  "istanbulBlock",
  "muirGlacierBlock",
  "berlinBlock",
  "londonBlock",
  "arrowGlacierBlock",
  "grayGlacierBlock",
  "mergeNetsplitBlock",
  "shanghaiTime",
  "cancunTime",
  "pragueTime",
  "osakaTime",
];

/** The hardforks after Osaka that change nothing but the blob limits (EIP-7892). */
const BLOB_FORK = /^bpo\d+(time)?$/i;

/** Ethereum's own blob limits, which are the only ones that this node runs. */
const BLOB_SCHEDULE = {
  cancun: { target: 3, max: 6, baseFeeUpdateFraction: 3_338_477 },
  prague: { target: 6, max: 9, baseFeeUpdateFraction: 5_007_716 },
  osaka: { target: 6, max: 9, baseFeeUpdateFraction: 5_007_716 },
};

/** Keys that are accepted only with the value that describes what this node does anyway. */
const FIXED: readonly (readonly [key: string, value: number | boolean | string, reason: string])[] = [
  ["terminalTotalDifficulty", 0, "the chain has no mining phase before a merge"],
  ["terminalTotalDifficultyPassed", true, "the chain has no mining phase before a merge"],
  ["depositContractAddress", 0, "no beacon chain reads deposits"],
  ["withdrawalRequestContractAddress", "0x00000961ef480eb55e80d19ad83579a64c007002", "EIP-7002 says so"],
  ["consolidationRequestContractAddress", "0x0000bbddc7ce488642fb579f8b00f3a590007251", "EIP-7251 says so"],
  ["fixedBaseFee", false, "the base fee either follows EIP-1559 or is 0 (zeroBaseFee)"],
  ["evmStackSize", 1024, "the EVM has no other stack size"],
  ["ecCurve", "secp256k1", "accounts use no other curve"],
];

/** @param timestamp - The time of block 0. A hardfork that is scheduled no later than this applies from the start. */
export function readConfig(config: Section, timestamp: number): ChainConfig {
  const { lastFork, osakaTime } = readForks(config, timestamp);
  const result = {
    chainId: config.number("chainId", ...RANGES.chainId),
    hardfork: lastFork === "osakaTime" ? "osaka" : lastFork === "pragueTime" ? "prague" : undefined,
    lastFork,
    osakaTime,
    transitions: readTransitions(config.section("transitions")),
    freeGas: config.flag("zeroBaseFee"),
    codeSizeLimit: config.number("contractSizeLimit", ...RANGES.codeSize),
    ...readEngine(config),
  } as const;
  for (const [key, value, reason] of FIXED) config.only(key, value, reason);
  const schedule = config.section("blobSchedule");
  refuseLaterForks(config, schedule);
  checkBlobSchedule(schedule);
  // These two keys describe events in the history of Ethereum's main network. They mean nothing at block 0.
  config.flag("daoForkSupport");
  config.bytes("eip150Hash", 32);
  config.never("ethash", "remove it, and pass --chain proof-of-work if you want mining");
  config.never("discovery", "nodes find each other through --join or --peers");
  config.never("maxCodeSizeConfig", "use contractSizeLimit, in bytes");
  config.end();
  return result;
}

/** Checks that every hardfork before Osaka applies from block 0. */
function readForks(config: Section, timestamp: number): Pick<ChainConfig, "lastFork" | "osakaTime"> {
  let lastFork;
  for (const key of FORKS) {
    const start = config.number(key, 0, LATEST_TIME);
    if (start === undefined) continue;
    const isLater = start > (key.endsWith("Time") ? timestamp : 0);
    if (isLater && key === "osakaTime") return { lastFork, osakaTime: start };
    if (isLater) config.refuse(key, "must be 0, because only Osaka can begin after a chain's first block");
    lastFork = key;
  }
  return { lastFork, osakaTime: undefined };
}

/** Refuses the hardforks after Osaka, and tells the user what is lost by removing them. */
function refuseLaterForks(config: Section, schedule: Section | undefined): void {
  const keysOf = (pattern: RegExp): readonly string[] => {
    const take = (section: Section | undefined, prefix: string): readonly string[] => {
      const keys = section?.keys.filter((key) => pattern.test(key)) ?? [];
      for (const key of keys) section?.take(key);
      return keys.map((key) => prefix + key);
    };
    return [...take(config, ""), ...take(schedule, "blobSchedule.")];
  };
  const refuse = (keys: readonly string[], loss: string): void => {
    if (keys.length > 0) config.refuse(keys.join(", config."), `must be removed: ${loss}`);
  };
  const most = BLOB_SCHEDULE.osaka.max;
  refuse(keysOf(BLOB_FORK), `BPO hardforks change only the blob limits, and a block here has at most ${most} blobs`);
  refuse(keysOf(/^amsterdam(time)?$/i), "this node runs no hardfork after Osaka");
}

/** Whether a file's chain has no base fee, because its last hardfork comes before London. */
export function isBeforeLondon({ lastFork }: ChainConfig): boolean {
  return lastFork !== undefined && FORKS.indexOf(lastFork) < FORKS.indexOf("londonBlock");
}

function readTransitions(section: Section | undefined): readonly ChainTransition[] {
  const entries = section?.sections("qbft") ?? section?.sections("ibft2") ?? [];
  section?.end();
  let last = 0;
  return entries.map((entry) => {
    if (!entry.keys.some((key) => key.toLowerCase() === "block")) entry.refuse("block", "is missing");
    const block = entry.number("block", 1, Number.MAX_SAFE_INTEGER);
    if (block !== undefined && block <= last) entry.refuse("block", "must be higher than that of the entry before");
    last = block ?? last;
    const timing = readTiming(entry);
    const gasLimit = entry.number("gaslimit", RANGES.gas[0], Number(NETWORK_GAS));
    const validators = entry.addresses("validators");
    const restart = entry.name("restart");
    entry.end();
    return Object.assign(timing, { block: last, gasLimit, validators, restart });
  });
}

/**
 * Reads the periods and the timeout. As in Besu, an empty block period of 0 means that empty blocks come as often as
 * others.
 */
function readTiming(section: Section): BlockTiming {
  const [, longest] = RANGES.seconds;
  return {
    blockPeriodSeconds: section.number("blockperiodseconds", ...RANGES.seconds),
    emptyBlockPeriodSeconds:
      section.number("emptyblockperiodseconds", 0, longest) ?? section.number("xemptyblockperiodseconds", 0, longest),
    requestTimeoutSeconds: section.number("requesttimeoutseconds", ...RANGES.seconds),
  };
}

function checkBlobSchedule(schedule: Section | undefined): void {
  for (const [fork, limits] of Object.entries(BLOB_SCHEDULE)) {
    const given = schedule?.section(fork);
    for (const [key, value] of Object.entries(limits)) {
      given?.only(key, value, "the blob limits are those of Ethereum");
    }
    given?.end();
  }
  schedule?.end();
}

function readEngine(config: Section): Pick<ChainConfig, "kind" | "timing"> {
  let found: Pick<ChainConfig, "kind" | "timing"> = { kind: undefined, timing: {} };
  for (const [name, kind] of Object.entries(ENGINES)) {
    const section = config.section(name);
    if (section === undefined) continue;
    if (found.kind !== undefined) config.refuse(name, "is a second consensus protocol: keep one");
    found = { kind, timing: name === "clique" ? readClique(section) : readBft(section) };
    section.end();
  }
  return found;
}

/** Reads Clique's settings, for which go-ethereum and Besu have different names. */
function readClique(section: Section): BlockTiming {
  section.only("createemptyblocks", true, "an idle chain still has blocks: see --empty-block-period");
  return {
    blockPeriodSeconds:
      section.number("period", ...RANGES.seconds) ?? section.number("blockperiodseconds", ...RANGES.seconds),
    epochBlocks: readEpoch(section),
  };
}

function readBft(section: Section): BlockTiming {
  section.only("blockreward", 0, "validators earn only tips");
  section.only("policy", 0, "validators always take turns");
  for (const key of ["ceil2Nby3Block", "testQBFTBlock"]) section.only(key, 0, "the protocol never changes");
  section.never("miningbeneficiary", "a block's tips go to its proposer");
  section.never("validatorcontractaddress", "validators are chosen with quorate chain vote");
  const { blockPeriodSeconds, emptyBlockPeriodSeconds: empty, requestTimeoutSeconds } = readTiming(section);
  return {
    blockPeriodSeconds,
    emptyBlockPeriodSeconds: empty === 0 ? (blockPeriodSeconds ?? 1) : empty,
    requestTimeoutSeconds,
    epochBlocks: readEpoch(section),
  };
}

function readEpoch(section: Section): number | undefined {
  return section.number("epoch", 2, 2 ** 32) ?? section.number("epochlength", 2, 2 ** 32);
}

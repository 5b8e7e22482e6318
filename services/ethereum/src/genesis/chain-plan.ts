/**
 * Merges a node's flags with its genesis file into one description of the chain. Either may set a parameter. If both
 * do, they must agree, because neither should override the other in silence.
 */

import { readTextFile } from "@quorate/net/text-file";
import { reasonOf, ServerError } from "@quorate/service/settings";

import type { Genesis } from "../execution/genesis-state.ts";
import { chainKindOf, type EthereumSettings } from "../settings.ts";
import { isBeforeLondon } from "./chain-config.ts";
import { type GenesisFile, readGenesisFile } from "./genesis-file.ts";
import { isObject } from "./section.ts";
import {
  type BlockTiming,
  type ChainTransition,
  DEFAULT_CHAIN_ID,
  type ExecutionParameters,
  LOWEST_BASE_FEE,
  NETWORK_GAS,
} from "./parameters.ts";

export interface ChainPlan {
  readonly kind: ReturnType<typeof chainKindOf>;
  /** The initial validators. */
  readonly validators: readonly string[];
  readonly rules: ExecutionParameters;
  readonly timing: BlockTiming;
  /** The chain's later changes. Each has the periods and the timeout that apply from its block on, changed or not. */
  readonly transitions: readonly ChainTransition[];
  /** The parts of block 0 that differ from the defaults. */
  readonly genesis: GenesisFile["genesis"];
}

/** @throws ServerError if the genesis file cannot be used, or if two settings contradict each other. */
export function chainPlanOf(given: EthereumSettings): ChainPlan {
  const file = fileOf(given.genesisFile);
  // A development chain may use a network's file, so that tests run under the network's rules without its validators.
  const isDevelopment = given.chain === "dev";
  const chain = isDevelopment ? "dev" : agreed("--chain", given.chain, "config", file.kind);
  const validators = validatorsOf(given, file);
  const gasLimit = given.blockGasLimit === "" ? "" : BigInt(given.blockGasLimit);
  const timing = timingOf(given, file, isDevelopment);
  const plan = {
    kind: chainKindOf({ chain: chain ?? "", validators }),
    validators,
    rules: rulesOf(given, file),
    timing,
    transitions: isDevelopment ? [] : completed(file.transitions, timing),
    genesis: { ...file.genesis, gasLimit: agreed("--block-gas-limit", gasLimit, "gasLimit", file.genesis.gasLimit) },
  };
  checkBaseFee(plan);
  checkTiming(plan);
  checkGas(plan);
  checkLaterChanges(plan);
  return plan;
}

/** Whether more than two thirds of the validators decide on each block, which is then final at once. */
export function isByzantine(kind: ChainPlan["kind"]): boolean {
  return kind === "bft" || kind === "proof-of-stake";
}

/** Completes block 0 with the defaults that do not depend on the kind of chain, and with those in `usual`. */
export function genesisOf(
  { rules, genesis }: Pick<ChainPlan, "rules" | "genesis">,
  usual: Pick<Genesis, "accounts" | "timestamp">,
): Genesis {
  return {
    accounts: genesis.accounts ?? usual.accounts,
    timestamp: genesis.timestamp ?? usual.timestamp,
    gasLimit: genesis.gasLimit ?? 30_000_000n,
    baseFeePerGas: genesis.baseFeePerGas ?? (rules.freeGas === true ? 0n : 1_000_000_000n),
    header: genesis.header ?? {},
  };
}

/**
 * Returns the settings that define the chain, by their flags. The data directory keeps them,
 * because they cannot change once the chain exists.
 */
export function fixedSettings(given: EthereumSettings): Readonly<Record<string, string>> {
  try {
    const { kind, validators, rules, timing, genesis } = chainPlanOf(given);
    const text = given.genesisFile === "" ? "" : readTextFile(given.genesisFile);
    return {
      "--chain": kind,
      "--chain-id": String(rules.chainId),
      "--validators": validators.join(","),
      "--hardfork": rules.hardfork,
      "--free-gas": String(rules.freeGas ?? false),
      "--code-size-limit": String(rules.codeSizeLimit ?? ""),
      "--transaction-gas-limit": String(rules.transactionGasLimit ?? ""),
      "--block-gas-limit": String(genesis.gasLimit ?? ""),
      "--block-period": String(timing.blockPeriodSeconds ?? ""),
      "--empty-block-period": String(timing.emptyBlockPeriodSeconds ?? ""),
      "--genesis-file": isByzantine(kind) ? withoutLaterChanges(text, rules) : text.replaceAll(/\s/g, ""),
    };
  } catch {
    // Settings that cannot be used define no chain. The service reports the reason when it starts.
    return {};
  }
}

/**
 * Returns the part of a consortium's genesis file that can never change. The keys that schedule later changes are left
 * out, and so is `blobSchedule`, which has fixed values but gains an entry with each hardfork.
 */
function withoutLaterChanges(text: string, { osakaTime }: ExecutionParameters): string {
  const later = new Set(["transitions", "blobschedule", ...(osakaTime === undefined ? [] : ["osakatime"])]);
  const fixed = JSON.stringify(JSON.parse(text || "{}"), (key, value: unknown) => {
    if (key.toLowerCase() !== "config" || !isObject(value)) return value;
    const kept = Object.entries(value).filter(([name]) => !later.has(name.toLowerCase()));
    return kept.length === 0 ? undefined : Object.fromEntries(kept);
  });
  // A chain that was founded with flags alone gets its first file when it schedules a change.
  return fixed === "{}" ? "" : fixed;
}

function fileOf(path: string): GenesisFile {
  try {
    return readGenesisFile(path === "" ? "{}" : readTextFile(path));
  } catch (error) {
    const reason = `--genesis-file: ${path} cannot be used: ${reasonOf(error)}`;
    throw new ServerError({ code: "settings", reason }, error);
  }
}

function validatorsOf({ validators }: EthereumSettings, file: GenesisFile): readonly string[] {
  const inFile = file.validators?.toSorted().join();
  agreed("--validators", validators.toSorted().join(), "extraData", inFile);
  return file.validators ?? validators;
}

function rulesOf(given: EthereumSettings, file: GenesisFile): ExecutionParameters {
  const hardfork = agreed("--hardfork", given.hardfork, "config", file.hardfork);
  if (hardfork === undefined && file.lastFork !== undefined) {
    const getsFee = isBeforeLondon(file) && !given.freeGas && file.freeGas !== true;
    const fee = ". The chain then has a base fee, which came with London: to do without one, also pass --free-gas";
    refuse(
      `the genesis file's last hardfork is config.${file.lastFork}, but this node runs only Prague and Osaka: ` +
        'add "pragueTime": 0 to config, or pass --hardfork prague; osaka works too, and limits a transaction to 16.7 million gas' +
        (getsFee ? fee : ""),
    );
  }
  if (file.osakaTime !== undefined && hardfork !== "prague") {
    refuse('config.osakaTime is after block 0, so the chain must begin with Prague: add "pragueTime": 0 to config');
  }
  if (hardfork === "prague" && given.transactionGasLimit !== "") {
    refuse("--transaction-gas-limit needs the hardfork osaka: under prague, only --block-gas-limit applies");
  }
  const { chainId, codeSizeLimit, transactionGasLimit } = given;
  return {
    chainId: agreed("--chain-id", chainId, "config.chainId", file.chainId) ?? DEFAULT_CHAIN_ID,
    // A development chain tests contracts under the rules that the network will have.
    ...(given.chain === "dev" && file.osakaTime !== undefined
      ? { hardfork: "osaka" }
      : { hardfork: hardfork ?? "osaka", ...(file.osakaTime !== undefined && { osakaTime: file.osakaTime }) }),
    freeGas: agreed("--free-gas", given.freeGas || "", "config.zeroBaseFee", file.freeGas) ?? false,
    codeSizeLimit: agreed("--code-size-limit", codeSizeLimit, "config.contractSizeLimit", file.codeSizeLimit),
    transactionGasLimit: transactionGasLimit === "" ? undefined : transactionGasLimit,
  };
}

function timingOf(given: EthereumSettings, { timing }: GenesisFile, isDevelopment: boolean): BlockTiming {
  const { blockPeriodSeconds: period, emptyBlockPeriodSeconds: empty } = timing;
  // In Besu and go-ethereum, a file's block period also applies to empty blocks, unless they have a period of their
  // own.
  const usualEmpty = isDevelopment ? undefined : period;
  return {
    blockPeriodSeconds: agreed("--block-period", given.blockPeriod, "config", period),
    emptyBlockPeriodSeconds: agreed("--empty-block-period", given.emptyBlockPeriod, "config", empty) ?? usualEmpty,
    requestTimeoutSeconds: timing.requestTimeoutSeconds,
    epochBlocks: timing.epochBlocks,
  };
}

/**
 * Gives each transition both periods and the timeout. Empty blocks that had the same period as the others keep
 * following it.
 */
function completed(transitions: readonly ChainTransition[], first: BlockTiming): readonly ChainTransition[] {
  let { blockPeriodSeconds: period = 1, emptyBlockPeriodSeconds: empty, requestTimeoutSeconds } = first;
  return transitions.map(({ blockPeriodSeconds = period, emptyBlockPeriodSeconds, ...rest }) => {
    const wanted = emptyBlockPeriodSeconds ?? (empty === period ? 0 : empty);
    period = blockPeriodSeconds;
    empty = wanted === 0 ? period : wanted;
    requestTimeoutSeconds = rest.requestTimeoutSeconds ?? requestTimeoutSeconds;
    return { ...rest, blockPeriodSeconds: period, emptyBlockPeriodSeconds: empty, requestTimeoutSeconds };
  });
}

function checkLaterChanges(plan: ChainPlan): void {
  const { kind, rules, transitions } = plan;
  for (const timing of transitions) checkTiming({ ...plan, timing });
  if (kind === "bft" || (transitions.length === 0 && rules.osakaTime === undefined)) return;
  if (kind === "proof-of-stake" && rules.osakaTime === undefined) {
    if (transitions.every(({ validators }) => validators === undefined)) return;
    refuse("under proof of stake, config.transitions cannot name validators, because their stakes decide that");
  }
  refuse(`config.transitions and a later config.osakaTime need --chain bft, but this chain is ${kind}`);
}

function checkBaseFee({ rules: { freeGas }, genesis: { baseFeePerGas: fee } }: ChainPlan): void {
  if (fee === undefined) return;
  const given = `the genesis file's baseFeePerGas is ${fee}`;
  if (freeGas === true && fee !== 0n) refuse(`${given}, but must be 0 because gas is free`);
  if (freeGas !== true && fee < LOWEST_BASE_FEE) {
    refuse(
      `${given}, but must be at least ${LOWEST_BASE_FEE}; for free gas, set config.zeroBaseFee or pass --free-gas`,
    );
  }
}

function checkGas({ kind, rules: { transactionGasLimit: gas = 0 } }: ChainPlan): void {
  if (kind === "dev" || gas <= NETWORK_GAS) return;
  refuse(
    `--transaction-gas-limit is ${gas}, but must be at most ${NETWORK_GAS} on a chain with validators, because one transaction could otherwise halt them`,
  );
}

function checkTiming({ kind, timing }: ChainPlan): void {
  const { blockPeriodSeconds: period, emptyBlockPeriodSeconds: empty } = timing;
  if (kind === "proof-of-work" && empty !== undefined) {
    refuse("miners never stop, so proof of work has no longer period for empty blocks: remove --empty-block-period");
  }
  if (period !== undefined && empty !== undefined && empty < period) {
    refuse(`the empty block period (${empty} s) must not be shorter than the block period (${period} s)`);
  }
}

/** Returns the value that a flag or the genesis file gives a parameter. A flag that was not passed is "". */
function agreed<T extends string | number | bigint | boolean>(
  flag: string,
  passed: T | "",
  key: string,
  inFile: T | undefined,
): T | undefined {
  if (passed === "") return inFile;
  if (inFile === undefined || inFile === passed) return passed;
  return refuse(
    `${flag} is ${passed}, but the genesis file's ${key} says ${inFile}: remove the flag, or change the file`,
  );
}

function refuse(reason: string): never {
  throw new ServerError({ code: "settings", reason });
}

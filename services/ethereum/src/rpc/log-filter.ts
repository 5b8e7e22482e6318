/** Filters logs by contract and topic. */

import type { Log } from "@ethereumjs/evm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { type LogValue, logValue } from "../storage/log-index.ts";
import { invalidParams } from "./errors.ts";
import { formatLog, type RpcLog } from "./format.ts";
import { bytes, fields, type Fields, quantity } from "./parameters.ts";

export interface LogFilter {
  /** The contract addresses to match. An empty set matches any address. */
  readonly addresses: ReadonlySet<LogValue>;
  /** The topics to match at each position. An empty set matches any topic at its position. */
  readonly topics: readonly ReadonlySet<LogValue>[];
}

/** The number of a block, or a tag that is resolved for each search. */
export type Height = number | "latest" | "safe" | "finalized";

export interface LogRange {
  readonly filter: LogFilter;
  readonly from: Height;
  readonly to: Height;
}

/** The address of a log, then its topics. */
type LogKeys = readonly LogValue[];

const ALTERNATIVES = 1000;
const POSITIONS = 4;

/** Caches the keys of each block's logs, because thousands of filters may examine the same new block. */
const keysOfBlocks = new WeakMap<ExecutedBlock, readonly LogKeys[]>();

export function readLogRange(given: Fields): LogRange {
  const [from, to] = [readHeight(given["fromBlock"]), readHeight(given["toBlock"])];
  return { filter: readLogFilter(given), from, to };
}

/**
 * Parses the block range of a filter or a subscription. Both report a block's logs as soon as it arrives, before it is
 * safe or finalized. So the range cannot end at `safe` or `finalized`. A single block hash is refused too.
 */
export function readLiveRange(value: unknown): LogRange {
  const given = fields(value, "filter");
  const range = readLogRange(given);
  if (range.to === "safe" || range.to === "finalized") {
    throw invalidParams(`invalid toBlock: only eth_getLogs can end at the ${range.to} block`);
  }
  if ((given["blockHash"] ?? null) !== null) {
    throw invalidParams("invalid blockHash: only eth_getLogs reads a single block");
  }
  return range;
}

function readHeight(value: unknown): Height {
  switch (value) {
    case "earliest":
      return 0;
    case "safe":
    case "finalized":
      return value;
    case undefined:
    case null:
    case "latest":
    case "pending":
      return "latest";
    default:
      return Number(quantity(value, "block"));
  }
}

export function readLogFilter(given: Fields): LogFilter {
  const { address = null } = given;
  const topics = given["topics"] ?? [];
  if (!Array.isArray(topics) || topics.length > POSITIONS) {
    throw invalidParams("invalid topics: a log has at most 4");
  }
  return {
    addresses: alternatives(address, "address", 20),
    topics: topics.map((topic: unknown) => alternatives(topic, "topic", 32)),
  };
}

/** Parses one value, a list of values, or null. Null matches anything, and gives an empty set. */
function alternatives(value: unknown, name: string, length: number): ReadonlySet<LogValue> {
  if (value === null) return new Set();
  const all: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (all.length > ALTERNATIVES) throw invalidParams(`exceeds max ${name}es: ${ALTERNATIVES}`);
  // A null inside the list also matches anything.
  return new Set(all.includes(null) ? [] : all.map((each) => logValue(bytes(each, name, length))));
}

/**
 * Returns the block's logs that match a filter.
 * @param removed - Marks the logs as removed, for a block that is no longer canonical.
 */
export function logsOf(executed: ExecutedBlock, filter: LogFilter, removed: boolean = false): readonly RpcLog[] {
  const keys = keysOf(executed);
  const found: RpcLog[] = [];
  let logIndex = 0;
  for (const [index, { logs }] of executed.receipts.entries()) {
    for (const log of logs) {
      if (matches(keys[logIndex]!, filter)) found.push(formatLog(log, executed, index, logIndex, removed));
      logIndex++;
    }
  }
  return found;
}

function keysOf(executed: ExecutedBlock): readonly LogKeys[] {
  return keysOfBlocks.getOrInsertComputed(executed, () => {
    const logs: readonly Log[] = executed.receipts.flatMap((receipt) => receipt.logs);
    return logs.map(([address, topics]) => [address, ...topics].map(logValue));
  });
}

function matches(keys: LogKeys, { addresses, topics }: LogFilter): boolean {
  if (topics.length >= keys.length || !admits(addresses, keys[0]!)) return false;
  return topics.every((alternatives, i) => admits(alternatives, keys[i + 1]!));
}

function admits(alternatives: ReadonlySet<LogValue>, key: LogValue): boolean {
  return alternatives.size === 0 || alternatives.has(key);
}

/** The RPC methods that control when a development chain mines blocks, and which timestamps they get. */

import { invalidParams } from "../rpc/errors.ts";
import type { Method, Methods } from "../rpc/method.ts";
import { flag, list, optional, options, wholeNumber } from "../rpc/parameters.ts";
import type { DevelopmentChain, Interval } from "./development-chain.ts";

/** Maximum number of blocks that one RPC call may mine. */
const BLOCKS = 100_000;
/** The longest mining interval. A Node.js timer with a longer delay would fire at once. */
const INTERVAL_MS = 2 ** 31 - 1;
/**
 * `evm_setIntervalMining` takes seconds in anvil and milliseconds in Hardhat, and this node serves the clients of both.
 * So a value below this threshold is read as seconds, and any other as milliseconds.
 */
const MIN_MS = 100;
/** A timestamp above this value is taken to be in milliseconds, as from `Date.now()`. */
const LAST_SECOND = 10 ** 12;

/** The RPC methods that change the chain's time. Their names lack the prefix, such as `evm_`, which the caller adds. */
export function timeMethods(chain: DevelopmentChain): Methods {
  return {
    increaseTime: ([seconds]) => chain.clock.increase(wholeNumber(seconds, "seconds")),
    setTime: ([given]) => {
      const time = wholeNumber(given, "timestamp");
      const now = time > LAST_SECOND ? Math.floor(time / 1000) : time;
      chain.clock.set(now, chain.timestamp);
      return now - chain.timestamp;
    },
    setNextBlockTimestamp: ([timestamp]) => {
      chain.clock.setNext(wholeNumber(timestamp, "timestamp"), chain.timestamp);
      return null;
    },
  };
}

/**
 * The methods that mine blocks. They are listed with their prefixes, because parameters and units differ between
 * `evm_`, `anvil_` and `hardhat_`.
 */
export function miningMethods(chain: DevelopmentChain): Methods {
  const mine: Method = async ([count, interval]) => {
    const blocks = optional(blockCount, count, "blocks");
    await chain.mine(blocks, optional(wholeNumber, interval, "interval"));
    return true;
  };
  const setTimestampInterval = (seconds: number): null => {
    if (seconds < 1 || !Number.isInteger(seconds)) {
      throw invalidParams("invalid interval: blocks must be a whole number of seconds apart, and at least one");
    }
    chain.clock.interval = seconds;
    return null;
  };
  return {
    ...modeMethods(chain),
    anvil_mine: mine,
    hardhat_mine: mine,
    evm_mine: async ([given]) => {
      const { timestamp, blocks } =
        typeof given === "object"
          ? options(given, "options", ["timestamp", "blocks"])
          : { timestamp: given, blocks: undefined };
      const count = optional(blockCount, blocks, "blocks");
      const next = optional(wholeNumber, timestamp, "timestamp");
      if (next !== undefined) chain.clock.setNext(next, chain.timestamp);
      await chain.mine(count);
      return "0x0";
    },
    anvil_setBlockTimestampInterval: ([seconds]) => setTimestampInterval(wholeNumber(seconds, "interval")),
    // Hardhat itself has no such method, but viem calls it in Hardhat mode, with milliseconds.
    hardhat_setBlockTimestampInterval: ([ms]) => setTimestampInterval(wholeNumber(ms, "interval") / 1000),
  };
}

/**
 * The methods that switch automining and interval mining. In anvil the two modes exclude each other, while in Hardhat
 * both can be on.
 */
function modeMethods(chain: DevelopmentChain): Methods {
  let isExclusive = false;
  const setAutomine: Method = ([on]) => {
    chain.automine = flag(on, "automine");
    if (chain.automine && isExclusive) chain.mineEvery(undefined);
    return true;
  };
  const setInterval = (given: unknown, unitMs: number): boolean => {
    const interval = readInterval(given, unitMs);
    chain.mineEvery(interval);
    isExclusive = interval !== undefined && unitMs > 1;
    if (isExclusive) chain.automine = false;
    return true;
  };
  return {
    evm_setAutomine: setAutomine,
    anvil_setAutomine: setAutomine,
    hardhat_setAutomine: setAutomine,
    evm_setIntervalMining: ([given]) => {
      const isSeconds = !Array.isArray(given) && wholeNumber(given, "interval") < MIN_MS;
      return setInterval(given, isSeconds ? 1000 : 1);
    },
    anvil_setIntervalMining: ([seconds]) => setInterval(seconds, 1000),
    hardhat_setIntervalMining: ([ms]) => setInterval(ms, 1),
  };
}

/**
 * Parses a mining interval, given as one number or as a range. Returns undefined for 0, which turns interval mining
 * off.
 */
function readInterval(value: unknown, unitMs: number): Interval | undefined {
  const [first, last = first] = Array.isArray(value) ? list(value, "interval", 2) : [value];
  const [shortest, longest] = [wholeNumber(first, "interval") * unitMs, wholeNumber(last, "interval") * unitMs];
  if (longest > INTERVAL_MS) throw invalidParams(`invalid interval: at most ${INTERVAL_MS} ms`);
  if (shortest > longest) throw invalidParams("invalid interval: the range ends before it begins");
  return longest === 0 ? undefined : [shortest, longest];
}

function blockCount(value: unknown, name: string): number {
  const count = wholeNumber(value, name);
  if (count > BLOCKS) throw invalidParams(`invalid ${name}: at most ${BLOCKS}`);
  return count;
}

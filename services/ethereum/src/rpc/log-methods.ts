/** The RPC methods that search logs and manage filters. */

import type { Chain } from "../chain/chain.ts";
import { numberOf } from "../chain/executed-block.ts";
import type { HeightRange } from "../storage/log-index.ts";
import { findBlock } from "./block-parameter.ts";
import { invalidParams, refused } from "./errors.ts";
import type { Filters } from "./filters.ts";
import type { RpcLog } from "./format.ts";
import { type Height, type LogFilter, type LogRange, logsOf, readLiveRange, readLogRange } from "./log-filter.ts";
import type { Methods, RpcNode } from "./method.ts";
import { fields, flag, optional, required } from "./parameters.ts";

/**
 * Maximum number of logs in one response, because more could exhaust memory. A search of a single block is exempt, as
 * its client could not ask for less.
 */
const LOGS = 50_000;

export function logMethods({ client }: RpcNode, filters: Filters): Methods {
  return {
    eth_getLogs: async (params, _address, signal) => {
      const given = fields(required(params, 0), "filter");
      const range = readLogRange(given);
      if (given["blockHash"] === undefined) return search(client.chain, range, signal);
      if (given["fromBlock"] !== undefined || given["toBlock"] !== undefined) {
        throw invalidParams("cannot specify both BlockHash and FromBlock/ToBlock, choose one or the other");
      }
      const block = await findBlock(client, { blockHash: given["blockHash"] });
      if (block === undefined) throw refused("unknown block");
      return logsOf(block, range.filter);
    },
    eth_newFilter: (params, address) => {
      return filters.add({ type: "logs", ...readLiveRange(required(params, 0)) }, address);
    },
    eth_newBlockFilter: (_params, address) => filters.add({ type: "blocks" }, address),
    eth_newPendingTransactionFilter: ([full], address) => {
      const isFull = optional(flag, full, "full transactions") ?? false;
      return filters.add({ type: "transactions", isFull }, address);
    },
    eth_getFilterChanges: (params) => filters.take(params[0]),
    eth_getFilterLogs: (params, _address, signal) => {
      const kind = filters.kindOf(params[0]);
      if (kind.type !== "logs") throw refused("filter not found");
      return search(client.chain, kind, signal);
    },
    eth_uninstallFilter: (params) => filters.remove(params[0]),
  };
}

/**
 * Returns the matching logs of a range of blocks. They all belong to one branch: if a reorganisation replaces some of
 * those blocks during the search, it begins again.
 */
async function search(chain: Chain, range: LogRange, signal: AbortSignal | undefined): Promise<readonly RpcLog[]> {
  const [first, last] = [heightOf(chain, range.from), heightOf(chain, range.to)];
  if (first > last) throw invalidParams("invalid block range params");
  // Refuse a range that extends beyond our head block. The client may have got that block number from a node that is
  // further ahead. Our answer would then silently lack the logs of the newest blocks.
  if (last > numberOf(chain.head)) throw invalidParams("block range extends beyond current head block");
  let replacedFrom = Infinity;
  const release = chain.onHead(({ removed }) => {
    for (const block of removed) replacedFrom = Math.min(replacedFrom, numberOf(block));
  });
  try {
    const found = await logsIn(chain, range.filter, { first, last }, signal);
    // A change of the head is in the store before its listeners hear of it.
    await chain.settled();
    if (replacedFrom > last) return found;
  } finally {
    release();
  }
  return search(chain, range, signal);
}

async function logsIn(
  chain: Chain,
  filter: LogFilter,
  range: HeightRange,
  signal: AbortSignal | undefined,
): Promise<readonly RpcLog[]> {
  const found: RpcLog[] = [];
  for await (const height of chain.withLogs([filter.addresses, ...filter.topics], range, signal)) {
    const block = await chain.at(height);
    // The block is missing only after a reorganisation, which the caller notices.
    for (const log of block === undefined ? [] : logsOf(block, filter)) found.push(log);
    if (found.length > LOGS && range.first < range.last)
      throw refused(`query returned more than ${LOGS} results: ask for fewer blocks`);
  }
  return found;
}

function heightOf(chain: Chain, height: Height): number {
  if (typeof height === "number") return height;
  return numberOf(height === "latest" ? chain.head : chain[height]);
}

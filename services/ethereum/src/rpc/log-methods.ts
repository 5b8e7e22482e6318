/** The RPC methods that search logs and manage filters. */

import { setImmediate as otherEvents } from "node:timers/promises";

import type { Chain } from "../chain/chain.ts";
import { numberOf } from "../chain/executed-block.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { findBlock } from "./block-parameter.ts";
import { invalidParams, refused } from "./errors.ts";
import type { Filters } from "./filters.ts";
import type { RpcLog } from "./format.ts";
import { type Height, type LogRange, logsOf, readLiveRange, readLogRange } from "./log-filter.ts";
import type { Methods, RpcNode } from "./method.ts";
import { fields, flag, optional, required } from "./parameters.ts";

/** Maximum number of logs in one response. More could exhaust memory. */
const LOGS = 50_000;
/** How many blocks are searched before yielding to the event loop. */
const BLOCKS_AT_ONCE = 100;

export function logMethods({ client }: RpcNode, filters: Filters): Methods {
  return {
    eth_getLogs: async (params) => {
      const given = fields(required(params, 0), "filter");
      const range = readLogRange(given);
      if (given["blockHash"] === undefined) return search(client, range);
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
    eth_getFilterLogs: (params) => {
      const kind = filters.kindOf(params[0]);
      if (kind.type !== "logs") throw refused("filter not found");
      return search(client, kind);
    },
    eth_uninstallFilter: (params) => filters.remove(params[0]),
  };
}

async function search({ chain }: ExecutionClient, { filter, from, to }: LogRange): Promise<readonly RpcLog[]> {
  const first = heightOf(chain, from);
  const last = heightOf(chain, to);
  if (first > last) throw invalidParams("invalid block range params");
  // Refuse a range that extends beyond our head block. The client may have got that block number from a node that is
  // further ahead. Our answer would then silently lack the logs of the newest blocks.
  if (last > numberOf(chain.head)) {
    throw invalidParams("block range extends beyond current head block");
  }
  const found: (readonly RpcLog[])[] = [];
  let count = 0;
  let block = await chain.lastWithLogs(first, last);
  for (let read = 1; block !== undefined; read++) {
    if (read % BLOCKS_AT_ONCE === 0) await otherEvents();
    const logs = logsOf(block, filter);
    found.push(logs);
    count += logs.length;
    if (count > LOGS) {
      throw refused(`query returned more than ${LOGS} results: ask for fewer blocks`);
    }
    block = await chain.lastWithLogs(first, numberOf(block) - 1);
  }
  return found.toReversed().flat();
}

function heightOf(chain: Chain, height: Height): number {
  if (typeof height === "number") return height;
  return numberOf(height === "latest" ? chain.head : chain[height]);
}

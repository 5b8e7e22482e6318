#!/bin/sh
# Software:  viem 2.58.13, ganache 7.9.2 (npm)
# Expected:  `watchEvent` starts listening at `fromBlock` (comment of the parameter), with or without filters on the node.
# Seen:      Blocks 1 to 3 have one log each, then a watch starts from block 2, then block 4 follows. If the node rejects
#            eth_newFilter, the logs of 2, 3 and 4 arrive. If it has filters, only that of 4 arrives, without an error.
# Cause:     viem passes `fromBlock` to eth_newFilter and then only calls eth_getFilterChanges. Ganache returns there the
#            logs of blocks that were mined after the filter was created.
# Hurts:     An indexer that restarts from its last processed block misses the events of the time in which it was down.
#            The same code is correct against a node without filters.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts viem@2.58.13 ganache@7.9.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import ganache from "ganache";
import { createPublicClient, custom } from "viem";

async function watch(hasFilters) {
  const node = ganache.provider({ logging: { quiet: true } });
  const [from] = await node.request({ method: "eth_accounts", params: [] });
  // The code of the transaction is LOG0 without data, and the transaction gets its own block.
  const mineLog = () => node.request({ method: "eth_sendTransaction", params: [{ from, data: "0x60006000a0" }] });
  async function request(call) {
    if (hasFilters || call.method !== "eth_newFilter") return node.request(call);
    throw Object.assign(new Error("method not found"), { code: -32601 });
  }
  const client = createPublicClient({ transport: custom({ request }), pollingInterval: 200 });
  for (let block = 1; block <= 3; block++) await mineLog();
  await sleep(1000);
  const seen = [];
  const unwatch = client.watchEvent({
    fromBlock: 2n,
    onLogs: (logs) => seen.push(...logs.map((log) => log.blockNumber)),
    onError: (error) => seen.push(error.name),
  });
  await sleep(1500);
  await mineLog();
  await sleep(1500);
  unwatch();
  console.log(hasFilters ? "with filters:   " : "without filters:", "logs of the blocks", seen.join());
  return seen.join();
}

const [without, withFilters] = [await watch(false), await watch(true)];
process.exit(without === "2,3,4" && withFilters === "4" ? 0 : 1);
END
timeout 90 node try.mjs

#!/bin/sh
# Software:  @metamask/eth-json-rpc-filters 9.0.0, eth-block-tracker 8.1.0, ganache 7.9.2 (npm)
# Expected:  A log filter includes the blocks `fromBlock` and `toBlock`, as `eth_getLogs` and the filters of a node do.
#            The package implements these filter methods in the client (README).
# Seen:      Each block has one log. A filter for the future blocks 2 to 5 reports those of 3 and 4. The node's own
#            filter reports 2 to 5, and so does the package if the filter is created after these blocks.
# Cause:     Logs of new blocks pass a second check, which excludes both ends of the range.
# Hurts:     An application that follows events from the block after its last processed one misses this block, if it
#            was up to date. A filter for a single future block reports nothing.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts \
  @metamask/eth-json-rpc-filters@9.0.0 eth-block-tracker@8.1.0 ganache@7.9.2

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const createFilters = require("@metamask/eth-json-rpc-filters");
const { PollingBlockTracker } = require("eth-block-tracker");
const ganache = require("ganache");

async function main() {
  const provider = ganache.provider({ logging: { quiet: true } });
  const call = (method, ...params) => provider.request({ method, params });
  const blockTracker = new PollingBlockTracker({ provider, pollingInterval: 100 });
  const filters = createFilters({ blockTracker, provider });
  const range = { fromBlock: "0x2", toBlock: "0x5" };
  const early = await filters.newLogFilter(range);
  const own = await call("eth_newFilter", range);
  const [from] = await call("eth_accounts");
  for (let block = 1; block <= 6; block++) {
    await call("eth_sendTransaction", { from, data: "0x60006000a0" }); // A constructor that executes LOG0.
    await sleep(400);
  }
  const late = await filters.newLogFilter(range);
  const blocks = (logs) => logs.map((log) => Number(log.blockNumber)).join();
  const seen = {
    node: blocks(await call("eth_getFilterChanges", own)),
    before: blocks(await filters.getFilterLogs(early.idHex)),
    after: blocks(await filters.getFilterLogs(late.idHex)),
  };
  console.log("blocks by the node's filter, and by the package's from before and after the blocks:", seen);
  return seen.node === "2,3,4,5" && seen.before === "3,4" && seen.after === "2,3,4,5";
}
main().then((same) => process.exit(same ? 0 : 1));
END
timeout 60 node try.cjs

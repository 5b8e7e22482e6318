#!/bin/sh
# Software:  ganache 7.9.2 (npm)
# Expected:  `logIndex` is the position of a log in its block (JSON-RPC documentation of Ethereum), whichever method
#            returns the log.
# Seen:      Three transactions of one block have one log each. `eth_getLogs` numbers them 0, 1 and 2. In the receipts
#            all three have the index 0.
# Hurts:     An indexer that identifies events by block and index keeps one of the three if it reads receipts, and
#            stores two of them twice if it combines both sources by transaction and index. With one transaction per
#            block the fault is hidden.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts ganache@7.9.2

cat >try.mjs <<'END'
import ganache from "ganache";

const provider = ganache.provider({ logging: { quiet: true } });
const call = (method, ...params) => provider.request({ method, params });
const [from] = await call("eth_accounts");
await call("miner_stop");
const hashes = [];
// Each transaction is a constructor that executes LOG0.
for (let i = 0; i < 3; i++) hashes.push(await call("eth_sendTransaction", { from, data: "0x60006000a0" }));
await call("evm_mine");
const receipts = await Promise.all(hashes.map((hash) => call("eth_getTransactionReceipt", hash)));
const positions = (logs) => logs.map((log) => `${Number(log.blockNumber)}/${Number(log.logIndex)}`).join(" ");
const byQuery = positions(await call("eth_getLogs", { fromBlock: "0x0" }));
const byReceipt = positions(receipts.flatMap((receipt) => receipt.logs));
console.log(`block/logIndex by eth_getLogs: ${byQuery}; in the receipts: ${byReceipt}`);
process.exit(byQuery === "1/0 1/1 1/2" && byReceipt === "1/0 1/0 1/0" ? 0 : 1);
END
timeout 60 node try.mjs

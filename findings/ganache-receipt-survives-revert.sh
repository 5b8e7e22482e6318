#!/bin/sh
# Software:  ganache 7.9.2 (npm)
# Expected:  `evm_revert` returns the blockchain to the state of a snapshot (its documentation). A transaction from
#            after the snapshot is then in no block, so it has no receipt.
# Seen:      The block is gone and the payment is undone, but the node still returns the transaction, and its receipt
#            with the status of success.
# Hurts:     Code that confirms a payment by its receipt counts one that the chain does not contain. A test that
#            simulates a reorganization with a snapshot never sees the transaction disappear.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts ganache@7.9.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import ganache from "ganache";

const provider = ganache.provider({ logging: { quiet: true } });
const call = (method, ...params) => provider.request({ method, params });
const [from, to] = await call("eth_accounts");
const before = await call("eth_getBalance", to);
const snapshot = await call("evm_snapshot");
const hash = await call("eth_sendTransaction", { from, to, value: "0x5" });
await call("evm_revert", snapshot);
await sleep(1000);
const seen = {
  height: Number(await call("eth_blockNumber")),
  paid: (await call("eth_getBalance", to)) !== before,
  transaction: (await call("eth_getTransactionByHash", hash)) !== null,
  receiptStatus: (await call("eth_getTransactionReceipt", hash))?.status,
};
console.log(seen);
process.exit(Object.values(seen).join() === "0,false,true,0x1" ? 0 : 1);
END
timeout 60 node try.mjs

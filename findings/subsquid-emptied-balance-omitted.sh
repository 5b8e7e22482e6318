#!/bin/sh
# Software:  @subsquid/evm-processor 1.27.3 (npm) with useDebugApiForStateDiffs; anvil 1.7.1 as the node
# Expected:  A transaction that changes an account's balance yields a state difference for that balance.
# Seen:      An account pays out its 9 wei in two transfers. The indexer gets the change from 9 to 4, but none from 4 to
#            0, although the node's prestateTracer reports it.
# Cause:     The mapping tests whether the new balance is truthy, and 0n is not.
# Hurts:     An index of balances keeps the last amount of every account that was emptied.
set -eu
dir=$(mktemp -d)
cd "$dir"
arch=$(node -p 'process.arch.replace("x64", "amd64")')
npm install --silent --no-audit --no-fund --ignore-scripts "@foundry-rs/anvil-linux-$arch@1.7.1" @subsquid/evm-processor@1.27.3
chmod +x node_modules/@foundry-rs/*/bin/anvil
node_modules/@foundry-rs/anvil-linux-$arch/bin/anvil --port 0 --base-fee 0 >log &
pid=$!
trap 'kill $pid; rm -rf "$dir"' EXIT
timeout 60 sh -c 'until grep -q "Listening on" log; do sleep 0.2; done'

cat >try.mjs <<'END'
import { EvmBatchProcessor } from "@subsquid/evm-processor";

async function rpc(method, ...params) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const headers = { "Content-Type": "application/json" };
  const { result, error } = await (await fetch(process.argv[2], { method: "POST", headers, body })).json();
  if (error) throw new Error(`${method}: ${error.message}`);
  return result;
}

const [from, to] = await rpc("eth_accounts");
await rpc("evm_setAutomine", false);
await rpc("anvil_setBalance", from, "0x9");
await rpc("evm_mine");
let hash;
for (const value of ["0x5", "0x4"]) {
  hash = await rpc("eth_sendTransaction", { from, to, value, gas: "0x5208", gasPrice: "0x0" });
  await rpc("evm_mine");
}
const { post } = await rpc("debug_traceTransaction", hash, { tracer: "prestateTracer", tracerConfig: { diffMode: true } });

const seen = [];
const database = { connect: async () => ({ height: -1, hash: "0x" }), transact: (_range, work) => work() };
new EvmBatchProcessor()
  .setRpcEndpoint(process.argv[2])
  .setRpcDataIngestionSettings({ useDebugApiForStateDiffs: true })
  .setFinalityConfirmation(0)
  .setBlockRange({ from: 1, to: 3 })
  .includeAllBlocks()
  .addStateDiff({ address: [from], key: ["balance"] })
  .run(database, async ({ blocks }) => {
    for (const { stateDiffs } of blocks) seen.push(...stateDiffs.map(({ prev, next }) => `${prev} to ${next}`));
    if (blocks.at(-1).header.height < 3) return;
    console.log({ node: post[from].balance, indexer: seen });
    process.exit(post[from].balance === "0x0" && seen.join() === "0x9 to 0x4" ? 0 : 1);
  });
END
SQD_ERROR='*' timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

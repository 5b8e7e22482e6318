#!/bin/sh
# Software:  anvil 1.7.1 (npm); Hardhat 3.18.0 gives the same index
# Expected:  With `withLog`, the `index` of a log in the callTracer identifies that log in the receipt.
# Seen:      A contract calls another one, which writes a log and reverts, and then writes a log itself. The trace and the
#            receipt both have only that log. Its `logIndex` is 0, and its `index` in the trace is 1.
# Hurts:     An indexer that joins traces and receipts by the index assigns events to the wrong calls after a try/catch.
set -eu
dir=$(mktemp -d)
cd "$dir"
arch=$(node -p 'process.arch.replace("x64", "amd64")')
npm install --silent --no-audit --no-fund --ignore-scripts "@foundry-rs/anvil-linux-$arch@1.7.1"
chmod +x node_modules/@foundry-rs/*/bin/anvil
node_modules/@foundry-rs/anvil-linux-$arch/bin/anvil --port 0 >log &
pid=$!
trap 'kill $pid; rm -rf "$dir"' EXIT
timeout 60 sh -c 'until grep -q "Listening on" log; do sleep 0.2; done'

cat >try.mjs <<'END'
async function rpc(method, ...params) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const headers = { "Content-Type": "application/json" };
  const { result, error } = await (await fetch(process.argv[2], { method: "POST", headers, body })).json();
  if (error) throw new Error(`${method}: ${error.message}`);
  return result;
}

const [from] = await rpc("eth_accounts");
const [outer, inner] = ["a0", "a1"].map((byte) => `0x${byte.repeat(20)}`);
// LOG0, REVERT; and CALL, LOG0.
await rpc("anvil_setCode", inner, "0x5f5fa05f5ffd");
await rpc("anvil_setCode", outer, `0x5f5f5f5f5f73${inner.slice(2)}5af15f5fa0`);
await rpc("evm_setAutomine", false);
const hash = await rpc("eth_sendTransaction", { from, to: outer, gas: "0x30000" });
await rpc("evm_mine");
const trace = await rpc("debug_traceTransaction", hash, { tracer: "callTracer", tracerConfig: { withLog: true } });
const inTrace = [trace, ...trace.calls].flatMap(({ logs = [] }) => logs.map(({ index }) => index)).join();
const inReceipt = (await rpc("eth_getTransactionReceipt", hash)).logs.map(({ logIndex }) => logIndex).join();
console.log({ inTrace, inReceipt });
process.exit(inTrace === "0x1" && inReceipt === "0x0" ? 0 : 1);
END
timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

#!/bin/sh
# Software:  anvil 1.7.1 (npm)
# Expected:  `gasUsed` of a frame of the callTracer is at most its `gas`. In Hardhat 3.18 the top frame has the limit of the transaction.
# Seen:      A successful transfer with a limit of 30,000 has `gas` 9,000 and `gasUsed` 21,000. The intrinsic gas is subtracted
#            from the one and included in the other.
# Hurts:     A profiler computes a negative remainder, or takes `gasUsed >= gas` for a transaction that ran out of gas.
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

const [from, to] = await rpc("eth_accounts");
await rpc("evm_setAutomine", false);
const hash = await rpc("eth_sendTransaction", { from, to, value: "0x1", gas: "0x7530" });
await rpc("evm_mine");
const { gas, gasUsed, error } = await rpc("debug_traceTransaction", hash, { tracer: "callTracer" });
console.log({ gas: Number(gas), gasUsed: Number(gasUsed), error });
process.exit(Number(gas) === 9000 && Number(gasUsed) === 21_000 && error === undefined ? 0 : 1);
END
timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

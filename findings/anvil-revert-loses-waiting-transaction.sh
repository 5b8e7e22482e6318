#!/bin/sh
# Software:  anvil 1.7.1 (npm)
# Expected:  `evm_revert` returns to the moment of `evm_snapshot`. A transaction that waited then waits again, as in Hardhat 3.18.
# Seen:      It is mined after the revert only if no block was mined between snapshot and revert. Otherwise it is in no block
#            and not in the pool, and its hash is unknown.
# Hurts:     A fixture that leaves a transaction pending works in the first test that mines, and not in the later ones.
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
await rpc("evm_setAutomine", false);
async function survives(minesBetween) {
  const hash = await rpc("eth_sendTransaction", { from, to: from });
  const id = await rpc("evm_snapshot");
  if (minesBetween) await rpc("evm_mine");
  await rpc("evm_revert", id);
  await rpc("evm_mine");
  const block = await rpc("eth_getBlockByNumber", "latest", false);
  const isMined = block.transactions.includes(hash);
  const { pending } = await rpc("txpool_status");
  const isKnown = (await rpc("eth_getTransactionByHash", hash)) !== null;
  console.log({ minesBetween, isMined, pending, isKnown });
  return [isMined, pending, isKnown].join();
}
process.exit((await survives(false)) === "true,0x0,true" && (await survives(true)) === "false,0x0,false" ? 0 : 1);
END
timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

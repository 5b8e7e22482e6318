#!/bin/sh
# Software:  anvil 1.7.1 (npm)
# Expected:  `evm_increaseTime(3600)` moves the next block an hour ahead, or fails.
# Seen:      After `anvil_setBlockTimestampInterval(12)` it succeeds, but the next block is 12 s after the last one. The hour is
#            not lost: it appears in the first block after `anvil_removeBlockTimestampInterval`.
# Hurts:     A test with fixed block times never passes the deadline that it skips to, and a later test does.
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

async function step() {
  const time = async () => Number((await rpc("eth_getBlockByNumber", "latest", false)).timestamp);
  const last = await time();
  await rpc("evm_mine");
  return (await time()) - last;
}
await rpc("anvil_setBlockTimestampInterval", 12);
await rpc("evm_increaseTime", 3600);
const withInterval = await step();
await rpc("anvil_removeBlockTimestampInterval");
const afterwards = await step();
console.log({ withInterval, afterwards });
process.exit(withInterval === 12 && afterwards > 3500 ? 0 : 1);
END
timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

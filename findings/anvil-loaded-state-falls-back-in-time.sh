#!/bin/sh
# Software:  anvil 1.7.1 (npm)
# Expected:  After `anvil_loadState`, the chain goes on from its last block: no block is earlier than its parent.
# Seen:      The state is saved a day after the start, by `evm_increaseTime`. A node that has loaded it has that block as its
#            head, and mines the next one with the time of the host, a day before its parent.
# Hurts:     Deadlines that had passed in a saved fixture are open again, and `block.timestamp - last` reverts.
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

const head = () => rpc("eth_getBlockByNumber", "latest", false);
await rpc("evm_increaseTime", 86_400);
await rpc("evm_mine");
const [saved, state] = [await head(), await rpc("anvil_dumpState")];
await rpc("anvil_reset");
await rpc("anvil_loadState", state);
await rpc("evm_mine");
const next = await head();
const [isChild, seconds] = [next.parentHash === saved.hash, next.timestamp - saved.timestamp];
console.log({ isChild, seconds });
process.exit(isChild && seconds < -86_000 ? 0 : 1);
END
timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

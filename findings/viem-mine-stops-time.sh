#!/bin/sh
# Software:  viem 2.58.13, anvil 1.7.1 (npm)
# Expected:  `mine({ blocks: 100 })` puts a second between the blocks, as Hardhat 3.18 does for the same request.
# Seen:      The blocks take no time but that of the clock, so that nearly all have the timestamp of their parent. With
#            `interval: 1` they take 100 s.
# Cause:     viem sends a missing interval as 0, and anvil allows equal timestamps.
# Hurts:     Contracts that keep checkpoints by timestamp, or divide by the time since the last block, see what no real chain has.
set -eu
dir=$(mktemp -d)
cd "$dir"
arch=$(node -p 'process.arch.replace("x64", "amd64")')
npm install --silent --no-audit --no-fund --ignore-scripts "@foundry-rs/anvil-linux-$arch@1.7.1" viem@2.58.13
chmod +x node_modules/@foundry-rs/*/bin/anvil
node_modules/@foundry-rs/anvil-linux-$arch/bin/anvil --port 0 >log &
pid=$!
trap 'kill $pid; rm -rf "$dir"' EXIT
timeout 60 sh -c 'until grep -q "Listening on" log; do sleep 0.2; done'

cat >try.mjs <<'END'
import { createTestClient, http, publicActions } from "viem";

const client = createTestClient({ mode: "anvil", transport: http(process.argv[2]), cacheTime: 0 }).extend(publicActions);
async function secondsOf(options) {
  const before = await client.getBlock();
  await client.mine({ blocks: 100, ...options });
  return (await client.getBlock()).timestamp - before.timestamp;
}
const [byDefault, explicit] = [await secondsOf({}), await secondsOf({ interval: 1 })];
console.log({ byDefault, explicit });
process.exit(byDefault < 50n && explicit >= 100n ? 0 : 1);
END
timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

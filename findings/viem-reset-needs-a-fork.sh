#!/bin/sh
# Software:  viem 2.58.13, anvil 1.7.1 (npm)
# Expected:  `reset()` of the test client, all parameters of which are optional, returns the node to its first block, as
#            `anvil_reset` without parameters does.
# Seen:      It fails with "Forking not enabled", and the blocks stay.
# Cause:     viem always sends `forking`, here as `{ blockNumber: null }`, and anvil takes that for the request to fork.
# Hurts:     Tests on a chain that is no fork cannot use `reset()` between them.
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
await client.mine({ blocks: 3 });
const error = await client.reset().then(() => "none", ({ details }) => details);
const afterAction = await client.getBlockNumber();
await client.request({ method: "anvil_reset", params: [] });
const afterRequest = await client.getBlockNumber();
console.log({ error, afterAction, afterRequest });
process.exit(error.startsWith("Forking not enabled") && afterAction === 3n && afterRequest === 0n ? 0 : 1);
END
timeout 60 node try.mjs "http://$(sed -n 's/^Listening on //p' log)"

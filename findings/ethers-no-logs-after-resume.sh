#!/bin/sh
# Software:  ethers 6.17.0, ganache 7.9.2 (npm)
# Expected:  After `provider.pause()` and `provider.resume()` the events from the pause are emitted (comment of `pause`),
#            and later events arrive as before.
# Seen:      A listener for logs receives neither the log from the pause nor later ones, and there is no error. A listener
#            for blocks on the same provider continues.
# Cause:     The subscriber of a filter stops polling in `pause` but stays marked as running. `resume` calls `start`, which
#            returns at once because of this mark.
# Hurts:     An application that pauses while it is in the background misses all later contract events, and its block
#            number still advances.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts ethers@6.17.0 ganache@7.9.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { JsonRpcProvider } from "ethers";
import ganache from "ganache";

async function listen(pause) {
  const server = ganache.server({ logging: { quiet: true } });
  await server.listen(0, "127.0.0.1");
  const call = (method, ...params) => server.provider.request({ method, params });
  const [from] = await call("eth_accounts");
  // The code of the transaction is LOG0 without data, and the transaction gets its own block.
  const mineLog = () => call("eth_sendTransaction", { from, data: "0x60006000a0" }).then(() => sleep(1500));
  const provider = new JsonRpcProvider(`http://127.0.0.1:${server.address().port}`, undefined, { pollingInterval: 300 });
  const logs = [];
  const blocks = new Set();
  await provider.on({ topics: [] }, (log) => logs.push(log.blockNumber));
  await provider.on("block", (number) => blocks.add(number));
  await sleep(1000);
  await mineLog();
  if (pause) provider.pause();
  await mineLog();
  if (pause) provider.resume();
  await mineLog();
  await mineLog();
  provider.destroy();
  const seen = `blocks ${[...blocks]}, logs ${logs}`;
  console.log(pause ? "paused during block 2:" : "without a pause:      ", seen);
  return seen;
}

const [steady, paused] = [await listen(false), await listen(true)];
process.exit(steady === "blocks 1,2,3,4, logs 1,2,3,4" && paused === "blocks 1,2,3,4, logs 1" ? 0 : 1);
END
timeout 90 node try.mjs

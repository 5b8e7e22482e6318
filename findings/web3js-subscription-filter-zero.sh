#!/bin/sh
# Software:  web3 4.16.0, ganache 7.9.2 (npm)
# Expected:  The option `filter` of a subscription selects events by the values of indexed arguments (its
#            documentation).
# Seen:      A subscription for id 0 receives the events of the ids 0, 1 and 2. One for id 1 receives only its own, and
#            so does `getPastEvents` for id 0.
# Cause:     A value that is falsy in JavaScript becomes the wildcard topic.
# Hurts:     The listener for the first token, pool or order of a contract processes the events of all others as its
#            own.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts web3@4.16.0 ganache@7.9.2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import ganache from "ganache";
import { Web3 } from "web3";

const provider = ganache.provider({ logging: { quiet: true } });
const web3 = new Web3(provider);
const [from] = await web3.eth.getAccounts();
const to = `0x${"11".repeat(20)}`;
// The contract executes LOG2 with the two words of its call data as topics.
await provider.request({ method: "evm_setAccountCode", params: [to, "0x60203560003560006000a2"] });
const event = { type: "event", name: "Paid", inputs: [{ name: "id", type: "uint256", indexed: true }] };
const contract = new web3.eth.Contract([event], to);
async function emit(id) {
  const data = web3.eth.abi.encodeEventSignature(event) + web3.eth.abi.encodeParameter("uint256", id).slice(2);
  await provider.request({ method: "eth_sendTransaction", params: [{ from, to, data }] });
}

const received = [];
for (const id of [0, 1]) {
  const subscription = contract.events.Paid({ filter: { id } });
  received[id] = [];
  subscription.on("data", (log) => received[id].push(log.returnValues.id));
  await new Promise((resolve) => subscription.on("connected", resolve));
}
for (const id of [0, 1, 2]) await emit(id);
await sleep(1000);
const past = await contract.getPastEvents("Paid", { filter: { id: 0 }, fromBlock: 0 });
const seen = [...received, past.map((log) => log.returnValues.id)].map(String);
console.log(`subscription for id 0: ${seen[0]}; for id 1: ${seen[1]}; past events for id 0: ${seen[2]}`);
process.exit(seen.join(" ") === "0,1,2 1 0" ? 0 : 1);
END
timeout 60 node try.mjs

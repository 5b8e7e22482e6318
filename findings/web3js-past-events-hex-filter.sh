#!/bin/sh
# Software:  web3 4.16.0, ganache 7.9.2 (npm)
# Expected:  `getPastEvents` returns the events that match `filter`. Its values have the type `Numbers`, which includes
#            hexadecimal strings.
# Seen:      With 26 or "26" it returns the event of id 26. With "0x1a" the node sends this event too, but the result is
#            empty.
# Cause:     The client filters the logs again, and compares the decimal text of the decoded number with the given text.
# Hurts:     Ids that are hashes, as those of ENS names or proposals, are often written in hexadecimal. A search for
#            their events finds none, so a payment or a vote seems not to have happened.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts web3@4.16.0 ganache@7.9.2

cat >try.mjs <<'END'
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

await emit(26);
let sent;
const request = provider.request.bind(provider);
provider.request = async (call) => {
  const result = await request(call);
  if (call.method === "eth_getLogs") sent = result.length;
  return result;
};
const seen = [];
for (const id of [26, "26", "0x1a"]) {
  const events = await contract.getPastEvents("Paid", { filter: { id }, fromBlock: 0 });
  console.log(`filter ${JSON.stringify(id)}: the node sends ${sent} log, getPastEvents returns ${events.length}`);
  seen.push(`${sent}/${events.length}`);
}
process.exit(seen.join() === "1/1,1/1,1/0" ? 0 : 1);
END
timeout 60 node try.mjs

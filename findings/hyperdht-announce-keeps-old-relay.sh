#!/bin/sh
# Software:  hyperdht 6.34.0 (npm), the DHT of Hyperswarm, on its local test network
# Expected:  `announce(topic, keyPair, relayAddresses)` publishes the nodes through which a peer can be reached
#            (README). After a second announcement, `lookup` returns its addresses.
# Seen:      The second announcement succeeds, and all nodes still return the relay of the first. After `unannounce`
#            the same announcement takes effect.
# Cause:     record-cache, which stores the announcements, ignores `add` for a key that its current generation has.
# Hurts:     After a peer has changed its relays, other peers are sent to the old ones, which delays their connections.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund hyperdht@6.34.0

cat >try.mjs <<'END'
import DHT from "hyperdht";
import createTestnet from "hyperdht/testnet.js";

const network = await createTestnet(6);
const [peer, reader] = [network.createNode(), network.createNode()];
const keyPair = DHT.keyPair();
const topic = Buffer.alloc(32, 1);

async function announce(port) {
  await peer.announce(topic, keyPair, [{ host: "127.0.0.1", port }]).finished();
  const found = new Set();
  for await (const { peers } of reader.lookup(topic)) found.add(peers[0].relayAddresses[0].port);
  console.log("announced relay port", port, "- lookup returns", ...found);
  return [...found].join("+");
}
const seen = [await announce(1000), await announce(2000)];
await peer.unannounce(topic, keyPair);
console.log("unannounced");
seen.push(await announce(2000));
process.exit(String(seen) === "1000,1000,2000" ? 0 : 1);
END
timeout 70 node try.mjs

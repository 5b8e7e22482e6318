#!/bin/sh
# Software:  hyperdht 6.34.0 (npm), the DHT of Hyperswarm, on its local test network
# Expected:  `mutablePut` stores a value in the DHT (README). If all nodes refuse it, the promise is rejected; the nodes
#            have the error codes SEQ_REUSED and SEQ_TOO_LOW for this.
# Seen:      A second `mutablePut` for a key pair, called as in the README, resolves like the first. Readers still get
#            the first value. With a higher `seq`, which the README mentions only for reads, the value is stored.
# Cause:     The query counts each reply to its commit as a success, also one with an error code.
# Hurts:     Updates are lost without an error, as are those of a writer that restarts with an old sequence number.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund hyperdht@6.34.0

cat >try.mjs <<'END'
import DHT from "hyperdht";
import createTestnet from "hyperdht/testnet.js";

const network = await createTestnet(6);
const [writer, reader] = [network.createNode(), network.createNode()];
const keyPair = DHT.keyPair();

async function write(value, options) {
  const put = await writer.mutablePut(keyPair, Buffer.from(value), options).then(() => "resolved", String);
  const read = String((await reader.mutableGet(keyPair.publicKey, { latest: true })).value);
  console.log({ value, options, put, read });
  return `${put} ${read}`;
}
const seen = [await write("one"), await write("two")];
seen.push(await write("three", { seq: 5 }), await write("four", { seq: 4 }));
process.exit(String(seen) === "resolved one,resolved one,resolved three,resolved three" ? 0 : 1);
END
timeout 70 node try.mjs

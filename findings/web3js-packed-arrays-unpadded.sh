#!/bin/sh
# Software:  web3 4.16.0 (npm); ethers 6.17.0 for comparison
# Expected:  `soliditySha3` packs its arguments as Solidity does (its documentation). `abi.encodePacked` pads each
#            element of an array to 32 bytes (ABI specification, packed mode).
# Seen:      Elements are not padded: a uint32[] of two numbers has 8 bytes instead of 64. A bool[] or an address[]
#            yields no bytes at all. A uint256[] is right.
# Cause:     Each element is packed as a single value, under the type name of the whole array.
# Hurts:     A commitment, an id or a Merkle leaf over such an array differs from the one that the contract computes. A
#            root published from these leaves admits no claim.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts web3@4.16.0 ethers@6.17.0

cat >try.mjs <<'END'
import { solidityPacked, solidityPackedKeccak256 } from "ethers";
import { utils } from "web3";

const cases = {
  "uint256[]": [1, 2],
  "uint32[]": [1, 2],
  "bytes4[]": ["0x01020304"],
  "bool[]": [true, false],
  "address[]": [`0x${"11".repeat(20)}`],
};
const seen = Object.entries(cases).map(([type, value]) => {
  const bytes = [utils.encodePacked({ type, value }), solidityPacked([type], [value])].map((hex) => hex.length / 2 - 1);
  const equal = utils.soliditySha3({ type, value }) === solidityPackedKeccak256([type], [value]);
  console.log(`${type}: ${bytes[0]} bytes by web3, ${bytes[1]} by ethers, ${equal ? "the same" : "another"} hash`);
  return `${bytes[0]} ${equal}`;
});
process.exit(seen.join() === "64 true,8 false,4 false,0 false,0 false" ? 0 : 1);
END
timeout 60 node try.mjs

#!/bin/sh
# Software:  @subsquid/evm-codec 0.3.0 (npm), the ABI codec of the Subsquid indexer; ethers 6.17.0 for comparison
# Expected:  An array of structs without dynamic members holds all words of all elements, and the next argument follows
#            them (ABI specification of Solidity).
# Seen:      The arguments [(10, 20), (30, 40)] and [7, 8, 9] are encoded as [(10, 20), (3, 7)] and [7, 8, 9]. An array
#            of plain numbers is encoded correctly.
# Cause:     An array reserves one word per element, whatever the size of an element. The next argument overwrites the
#            rest.
# Hurts:     The call data is well-formed but holds other values, so a contract answers for arguments that the caller
#            did not give.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @subsquid/evm-codec@0.3.0 ethers@6.17.0

cat >try.mjs <<'END'
import { array, Sink, struct, uint256 } from "@subsquid/evm-codec";
import { AbiCoder } from "ethers";

const abi = AbiCoder.defaultAbiCoder();
function roundTrip(type, item, values) {
  const sink = new Sink(2);
  array(item).encode(sink, values);
  array(uint256).encode(sink, [7n, 8n, 9n]);
  const [first, second] = abi.decode([type, "uint256[]"], sink.toString());
  console.log(`${type} and uint256[] are read by ethers as [${first}] and [${second}]`);
  return `${first} ${second}`;
}
const plain = roundTrip("uint256[]", uint256, [10n, 20n, 30n, 40n]);
const pairs = [{ a: 10n, b: 20n }, { a: 30n, b: 40n }];
const structs = roundTrip("(uint256,uint256)[]", struct({ a: uint256, b: uint256 }), pairs);
process.exit(plain === "10,20,30,40 7,8,9" && structs === "10,20,3,7 7,8,9" ? 0 : 1);
END
timeout 60 node try.mjs

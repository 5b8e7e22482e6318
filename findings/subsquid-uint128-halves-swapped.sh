#!/bin/sh
# Software:  @subsquid/evm-codec 0.3.0 (npm), the ABI codec of the Subsquid indexer; ethers 6.17.0 for comparison
# Expected:  An unsigned integer is encoded as one big-endian word (ABI specification of Solidity).
# Seen:      It is so for uint64 and uint256. As uint96 or uint128, 5 is encoded as 5 * 2^64, and the package itself
#            decodes it as that.
# Cause:     The encoder of uint128, which also serves uint72 to uint120, writes the low 64 bits before the high ones.
# Hurts:     A contract call with such an argument, as an amount or an id, is made with another number. An indexer
#            stores the answer for that number without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @subsquid/evm-codec@0.3.0 ethers@6.17.0

cat >try.mjs <<'END'
import * as codec from "@subsquid/evm-codec";
import { AbiCoder } from "ethers";

const read = ["uint64", "uint96", "uint128", "uint256"].map((type) => {
  const sink = new codec.Sink(1);
  codec[type].encode(sink, 5n);
  const [other] = AbiCoder.defaultAbiCoder().decode(["uint256"], sink.toString());
  const own = codec[type].decode(new codec.Src(sink.result()));
  console.log(`5 encoded as ${type}: ethers reads the word as ${other}, the package itself as ${own}`);
  return other === own ? own : null;
});
process.exit(read.join() === [5n, 5n << 64n, 5n << 64n, 5n].join() ? 0 : 1);
END
timeout 60 node try.mjs

#!/bin/sh
# Software:  web3 4.16.0 (npm); ethers 6.17.0 to read the call data
# Expected:  All methods of one call object, such as `encodeABI` and `populateTransaction`, address the same function.
#            Of several overloads that fit the arguments the first is used (the warning that the library prints).
# Seen:      `configure(1n)` warns that `configure(uint256)` will be used, and `encodeABI` uses it.
#            `populateTransaction` of the same object calls `configure(bool)`. A call by full signature is right.
# Cause:     `populateTransaction` takes the last overload in the ABI instead of the selected one.
# Hurts:     A transaction that is prepared for signing elsewhere calls another function than the one that was simulated
#            or announced.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts web3@4.16.0 ethers@6.17.0

cat >try.mjs <<'END'
import { Interface } from "ethers";
import { Web3 } from "web3";

const abi = new Interface(["function configure(uint256 limit)", "function configure(bool enabled)"]);
const from = `0x${"11".repeat(20)}`;
const { methods } = new (new Web3().eth.Contract)(JSON.parse(abi.formatJson()), from);
const target = (data) => abi.parseTransaction({ data }).signature;
const call = methods.configure(1n);
const seen = {
  encodeABI: target(call.encodeABI()),
  populateTransaction: target(call.populateTransaction({ from }).data),
  bySignature: target(methods["configure(uint256)"](1n).populateTransaction({ from }).data),
};
console.log(seen);
process.exit(Object.values(seen).join() === "configure(uint256),configure(bool),configure(uint256)" ? 0 : 1);
END
timeout 60 node try.mjs

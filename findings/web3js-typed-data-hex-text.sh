#!/bin/sh
# Software:  web3 4.16.0 (npm); ethers 6.17.0 for comparison
# Expected:  A member of type `string` is encoded as the hash of its contents (EIP-712), so `getEncodedEip712Data` and
#            ethers compute the same digest.
# Seen:      They do, unless the text looks like a hexadecimal number with 0x, as an address does.
# Cause:     The hash function of the library takes such a text for bytes.
# Hurts:     An order with an address or a transaction hash in a text field gets another id than in the contract and in
#            other libraries. All other orders work, so tests miss it.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts web3@4.16.0 ethers@6.17.0

cat >try.mjs <<'END'
import { TypedDataEncoder } from "ethers";
import { eth } from "web3";

const domain = { name: "Shop" };
const types = { Order: [{ name: "reference", type: "string" }] };
const all = { ...types, EIP712Domain: [{ name: "name", type: "string" }] };
const same = ["order 7", "1234", `0x${"ab".repeat(20)}`].map((reference) => {
  const message = { reference };
  const digest = eth.abi.getEncodedEip712Data({ types: all, domain, primaryType: "Order", message }, true);
  const equal = digest === TypedDataEncoder.hash(domain, types, message);
  console.log(`"${reference}": ${equal ? "the same" : "another"} digest`);
  return equal;
});
process.exit(same.join() === "true,true,false" ? 0 : 1);
END
timeout 60 node try.mjs

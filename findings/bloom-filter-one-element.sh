#!/bin/sh
# Software:  bloom-filter 0.2.0 (npm, of BitPay), for the filters that Bitcoin wallets send to nodes
# Expected:  A filter matches each element that was inserted; false positives are possible, false negatives are not (BIP
#            37, to which the README refers). A wallet chooses a high rate of false positives for its privacy.
# Seen:      `create(1, 0.1)` makes a filter for one address with a rate of 10 %. The address is inserted, and in almost
#            9 of 10 cases `contains` returns false. With a rate of 1 % the filter is right.
# Cause:     The computed size is less than 8 bits and is rounded down to 0 bytes.
# Hurts:     A wallet with one address does not find its own payments.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund bloom-filter@0.2.0

cat >try.cjs <<'END'
const { createHash } = require("node:crypto");
const BloomFilter = require("bloom-filter");
function missed(rate) {
  let count = 0;
  for (let i = 0; i < 1000; i++) {
    const address = createHash("ripemd160").update(`address ${i}`).digest();
    if (!BloomFilter.create(1, rate, i).insert(address).contains(address)) count++;
  }
  return count;
}
const seen = { "rate 0.1": missed(0.1), "rate 0.01": missed(0.01) };
console.log("of 1000 filters with one element, these do not contain it:", seen);
process.exit(seen["rate 0.1"] > 500 && seen["rate 0.01"] === 0 ? 0 : 1);
END
node try.cjs

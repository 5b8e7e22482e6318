#!/bin/sh
# Software:  web3 4.16.0 (npm)
# Expected:  `fromWei` converts a number of wei to another unit (its documentation), as the inverse of `toWei`. Both
#            accept negative numbers.
# Seen:      -1.5 ether returns as "-1.5", but -0.05 as "0.-5" and -0.005 as "0.0-5". `parseFloat` reads both as 0.
# Cause:     The text is padded with zeros in front of the minus sign.
# Hurts:     The difference of two balances, or a signed amount of an event, is garbled if it is a loss of less than 0.1
#            ether. Sums of such values omit the small losses.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts web3@4.16.0

cat >try.mjs <<'END'
import { utils } from "web3";

const seen = ["0.05", "-1.5", "-0.05", "-0.005"].map((ether) => {
  const text = utils.fromWei(utils.toWei(ether, "ether"), "ether");
  console.log(`${ether} ether to wei and back: "${text}", by parseFloat ${parseFloat(text)}`);
  return text;
});
process.exit(seen.join(" ") === "0.05 -1.5 0.-5 0.0-5" ? 0 : 1);
END
timeout 60 node try.mjs

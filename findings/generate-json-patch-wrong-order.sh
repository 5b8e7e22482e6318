#!/bin/sh
# Software:  generate-json-patch 1.2.9, with fast-json-patch 3.1.1 to apply the patches (npm)
# Expected:  With `objectHash`, the patch has the moves that turn one array into the other (README).
# Seen:      From a, b, c, d, e to b, c, e, a, d the patch gives b, e, c, a, d. It is valid and applies without an error.
#            Without `objectHash` the result is right.
# Cause:     An item is moved to its final index while items that belong behind it still stand before that index.
# Hurts:     A replica that follows a list by these patches silently gets another order, and later patches by index then
#            change the wrong items.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund generate-json-patch@1.2.9 fast-json-patch@3.1.1

cat >try.mjs <<'END'
import jsonPatch from "fast-json-patch";
import { generateJSONPatch } from "generate-json-patch";

const items = (ids) => [...ids].map((id) => ({ id }));

function follow(config) {
  const patch = generateJSONPatch(items("abcde"), items("bcead"), config);
  const order = jsonPatch.applyPatch(items("abcde"), patch, true).newDocument.map((item) => item.id).join("");
  console.log(order, "from", JSON.stringify(patch));
  return order;
}

const seen = [follow({}), follow({ objectHash: (item) => item.id })];
process.exit(`${seen}` === "bcead,becad" ? 0 : 1);
END
timeout 60 node try.mjs

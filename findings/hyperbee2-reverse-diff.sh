#!/bin/sh
# Software:  hyperbee2 2.14.0, corestore 7.12.5 (npm), a B-tree on an append-only log; fs-native-extensions is pinned to a
#            version that loads in Node 20
# Expected:  `createDiffStream` takes the options of `createReadStream`, including `reverse` (README), so a reversed diff
#            has the same entries in the opposite order.
# Seen:      A tree has the keys a, b, c, and d is added. The diff is "d added". With `reverse` it is "c removed, b
#            removed, a removed, d added, c added, b added, a added".
# Cause:     The two iterators run backwards, but the diff still advances the one with the smaller key.
# Hurts:     A feed of the newest changes reports unchanged keys as removed and added. With a `limit` it can report only
#            removals that never happened, and omit the real change.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund hyperbee2@2.14.0 corestore@7.12.5 fs-native-extensions@1.4.5

cat >try.mjs <<'END'
import Corestore from "corestore";
import Hyperbee from "hyperbee2";

const tree = new Hyperbee(new Corestore("store"));
await tree.ready();

async function put(keys) {
  const batch = tree.write();
  for (const key of keys) batch.tryPut(Buffer.from(key), Buffer.from("value"));
  await batch.flush();
}

await put(["a", "b", "c"]);
const old = tree.snapshot();
await put(["d"]);

const seen = [];
for (const options of [{}, { reverse: true }, { reverse: true, limit: 2 }]) {
  const changes = [];
  for await (const { left, right } of tree.createDiffStream(old, options)) changes.push(left ? `+${left.key}` : `-${right.key}`);
  console.log(options, changes.join(" "));
  seen.push(changes.join(" "));
}
await old.close();
await tree.close();
process.exit(`${seen}` === "+d,-c -b -a +d +c +b +a,-c -b" ? 0 : 1);
END
timeout 60 node try.mjs

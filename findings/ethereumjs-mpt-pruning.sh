#!/bin/sh
# Software:  @ethereumjs/mpt 10.1.3 (npm)
# Expected:  `useNodePruning: true` deletes superseded nodes and is safe unless historical states are needed (README).
#            Writing one key leaves the others alone.
# Seen:      host1 and host2 hold the same value. host1 gets another one; reading host2 then gives null, without an
#            error, and `verifyPrunedIntegrity()` says true. Without pruning the value is there.
# Cause:     Equal subtrees have one hash, so the database stores them once. Pruning deletes the node although another
#            key still refers to it.
# Hurts:     Data disappears silently as soon as two entries have equal content below paths that end alike.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @ethereumjs/mpt@10.1.3 @ethereumjs/util@10.1.3

cat >try.mjs <<'END'
import { createMPT } from "@ethereumjs/mpt";
import { bytesToUtf8, utf8ToBytes } from "@ethereumjs/util";

const seen = [];
for (const useNodePruning of [false, true]) {
  const trie = await createMPT({ useNodePruning, useRootPersistence: true });
  const put = (key, value) => trie.put(utf8ToBytes(key), utf8ToBytes(value));
  await put("host1/settings", "region=eu, replicas=3, storage=ssd");
  await put("host2/settings", "region=eu, replicas=3, storage=ssd");
  await put("host1/settings", "region=us, replicas=5, storage=ssd");
  const value = await trie.get(utf8ToBytes("host2/settings"));
  console.log({ useNodePruning, "host2/settings": value && bytesToUtf8(value) });
  if (useNodePruning) console.log("verifyPrunedIntegrity:", await trie.verifyPrunedIntegrity());
  seen.push(value);
}
process.exit(seen[0] !== null && seen[1] === null ? 0 : 1);
END
node try.mjs

#!/bin/sh
# Software:  @actual-app/crdt 3.1.3 (npm), the hybrid logical clock and Merkle trie of Actual. Its README leaves use in
#            other programs at their own risk.
# Expected:  `merkle.insert` mutates the trie (its comment), and `merkle.build` returns the trie of the given timestamps.
#            `merkle.diff` of the tries of two different logs is a time from which to synchronize.
# Seen:      `build` returns the empty trie, so `diff` of two different logs is null, which means equal. Tries from the
#            return values of `insert` differ.
# Cause:     `insert` returns a new trie and leaves its argument as it is. `build` discards the result.
# Hurts:     Replicas that rebuild their tries from their logs with `build` appear synchronized, and exchange no messages.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @actual-app/crdt@3.1.3

cat >try.mjs <<'END'
import { merkle, Timestamp } from "@actual-app/crdt";

const at = (minute) => Timestamp.parse(`2024-05-01T10:${minute}:00.000Z-0000-0123456789ABCDEF`);
const logs = [[at(10)], [at(10), at(20), at(30)]];
const inserted = logs.map((log) => log.reduce((trie, time) => merkle.insert(trie, time), merkle.emptyTrie()));
const built = logs.map((log) => merkle.build(log));
console.log("results of insert: hashes", inserted.map((trie) => trie.hash), "diff", merkle.diff(...inserted));
console.log("build:             tries", built, "diff", merkle.diff(...built));
const isEmpty = built.every((trie) => JSON.stringify(trie) === '{"hash":0}');
process.exit(merkle.diff(...inserted) !== null && isEmpty && merkle.diff(...built) === null ? 0 : 1);
END
timeout 30 node try.mjs

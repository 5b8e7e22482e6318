#!/bin/sh
# Software:  tinybase 10.0.1 (npm), a store with a mergeable variant that is a CRDT
# Expected:  If the function of a transaction throws, all its changes are rolled back (documentation of `transaction`).
#            A cell may hold an array or an object (type `Cell`).
# Seen:      A transaction deletes a row and throws. The cell with a number comes back, the cell with an array does not.
#            The store's hashes still equal those of its peer, which has the cell, so a synchronizer repairs nothing.
#            In an ordinary store, an overwritten array keeps the value of the failed transaction.
# Hurts:     A failed transaction destroys data or leaves half of its writes. Replicas differ and count as synchronized.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund tinybase@10.0.1

cat >try.mjs <<'END'
import { createMergeableStore, createStore } from "tinybase";
import { createLocalSynchronizer } from "tinybase/synchronizers/synchronizer-local";

const order = { total: 5, items: ["tea"] };
const show = (store) => JSON.stringify(store.getRow("orders", "1"));
function fail(store, write) {
  try {
    store.transaction(() => {
      write();
      throw new Error("refused");
    });
  } catch (error) {
    if (error.message !== "refused") throw error;
  }
}

const local = createMergeableStore("local").setRow("orders", "1", { ...order });
const peer = createMergeableStore("peer");
const synchronizers = [local, peer].map((store) => createLocalSynchronizer(store));
await Promise.all(synchronizers.map((synchronizer) => synchronizer.startSync()));
const exchange = () => Promise.all(synchronizers.map((synchronizer) => synchronizer.load()));
await exchange();
fail(local, () => local.delRow("orders", "1"));
await exchange();
const sameHashes = `${local.getMergeableContentHashes()}` === `${peer.getMergeableContentHashes()}`;

const ordinary = createStore().setRow("orders", "1", { ...order });
fail(ordinary, () => ordinary.setRow("orders", "1", { total: 9, items: ["tea", "cake"] }));

console.log({ local: show(local), peer: show(peer), sameHashes, ordinary: show(ordinary) });
const lost = show(local) === '{"total":5}' && show(peer) === JSON.stringify(order) && sameHashes;
process.exit(lost && show(ordinary) === '{"total":5,"items":["tea","cake"]}' ? 0 : 1);
END
timeout 60 node try.mjs

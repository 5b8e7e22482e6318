import assert from "node:assert/strict";
import { test } from "node:test";

import { Slices } from "@quorate/consensus";

import { FAILURES } from "./errors.ts";
import { compact, grant, op, put, rangeOf, remove, revoke, run, txn } from "./requests.fixture.ts";
import type { EtcdResult } from "./results.ts";
import { listOf } from "./selection.ts";
import { EtcdStore } from "./store.ts";

const KEYS = 10_501;
const ALL = { key: "k", rangeEnd: "l" };

/** Builds a store whose keys were put out of order, and whose compacted history has not been removed yet. */
function filled(): EtcdStore {
  const store = new EtcdStore();
  const keys = Array.from({ length: KEYS }, (_, i) => put(`k${(i * 11) % KEYS}`, "v", { lease: "a" }));
  run(store, grant("a"), ...keys, ...keys.slice(0, 2000), compact(KEYS + 2000));
  return store;
}

function plain(result: EtcdResult): object {
  return result.type === "deleteRange" ? { ...result, prevKvs: listOf(result.prevKvs) } : result;
}

const DELETIONS = {
  "a range": remove("k", "l", true),
  "a lease": revoke("a"),
  "a range in a transaction": txn({ success: [op.put("a", "1"), op.remove("k", "l")] }),
};

for (const [name, command] of Object.entries(DELETIONS)) {
  test(`the deletion of ${name} takes slices, and readers see the state before it until the last`, () => {
    const [store, other] = [filled(), filled()];
    const { revision } = store;
    const view = () => [
      store.range(rangeOf({ ...ALL, limit: 2 })),
      store.range(rangeOf({ ...ALL, countOnly: true })),
      store.range(rangeOf({ key: "k0" })),
      Slices.finish(Slices.begin(store.readTxn({ compare: [], success: [op.range("k1")], failure: [] }))),
    ];
    const before = view();
    const begun = store.applyInSlices(command);
    assert.ok(begun instanceof Slices);
    let slices = 0;
    for (; !begun.isDone; begun.step(), slices++) {
      assert.deepEqual(view(), before);
      assert.equal(store.range(rangeOf({ ...ALL, revision: revision + 1 })), FAILURES.futureRevision);
      store.sweep(1024);
    }
    assert.ok(slices >= 2);
    assert.deepEqual(plain(Slices.finish(begun)), plain(other.apply(command)));
    assert.deepEqual([store.revision, store.countOf(ALL)], [revision + 1, 0]);
    assert.equal(store.digest(), other.digest());
  });
}

import assert from "node:assert/strict";
import { test } from "node:test";

import { grant, snapshotOf, put, remove, restored, revoke, run } from "./requests.fixture.ts";
import { EtcdStore } from "./store.ts";

function contended(): EtcdStore {
  const store = new EtcdStore();
  for (const lease of ["c3", "a1", "b2"]) {
    run(store, grant(lease), put(`job/${lease}`, "", { lease }));
  }
  return store;
}

const HELD = [{ name: "job", mode: "exclusive", holders: ["lease c3"], waiting: 2 }];

test("the oldest key of a lock has its holder, also in a snapshot and after a new value", () => {
  const store = contended();
  assert.deepEqual(store.locks(), HELD);
  run(store, put("job/c3", "new", { lease: "c3" }));
  assert.deepEqual(store.locks(), HELD);
  assert.deepEqual(restored(snapshotOf(store)).locks(), HELD);
});

test("the end of a lease or the deletion of a key ends its part in the lock", () => {
  const store = contended();
  run(store, revoke("c3"));
  assert.deepEqual(store.locks(), [{ ...HELD[0], holders: ["lease a1"], waiting: 1 }]);
  run(store, remove("job/a1"), put("job/b2"));
  assert.deepEqual(store.locks(), []);
});

test("other keys under a lease are no locks", () => {
  const store = new EtcdStore();
  run(store, grant("a1"), put("services/web", "", { lease: "a1" }), put("job/a1"));
  assert.deepEqual(store.locks(), []);
});

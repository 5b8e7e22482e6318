import assert from "node:assert/strict";
import { test } from "node:test";

import { EPHEMERAL, SEQUENTIAL } from "../client/requests.ts";
import { Permission } from "../state/acl.ts";
import { create, multi, remove, TestClient } from "../state/requests.fixture.ts";
import { heldLocks } from "./held-locks.ts";
import { hex } from "./view.ts";

const QUEUED = { flags: EPHEMERAL | SEQUENTIAL };

/** The names of Curator, kazoo, and ZooKeeper's documentation. */
for (const name of ["_c_4f0e-lock-", "_c_4f0e-latch-", "4f0e__lock__", "lock-", "4f0e-n_"]) {
  test(`the first ${name} has the lock, and the others wait`, () => {
    const first = new TestClient();
    const second = new TestClient(first.store);
    first.do(create("/job"));
    const { path } = first.do(create(`/job/${name}`, QUEUED));
    second.do(create(`/job/${name}`, QUEUED));
    const heldBy = (session: number, waiting: number) => [
      { name: "/job", mode: "exclusive", holders: [`session ${hex(session)}`], waiting },
    ];
    assert.deepEqual(heldLocks(first.store.tree), heldBy(first.session, 1));
    // A transaction without effect.
    first.do(multi(remove(path!), remove("/missing")));
    assert.deepEqual(heldLocks(first.store.tree), heldBy(first.session, 1));
    first.close();
    assert.deepEqual(heldLocks(first.store.tree), heldBy(second.session, 0));
    second.close();
    assert.deepEqual(heldLocks(first.store.tree), []);
  });
}

test("members of a group, lasting nodes and secret locks are not listed", () => {
  const client = new TestClient();
  const acl = [{ permissions: Permission.all, scheme: "ip", id: "127.0.0.1" }];
  client.do(create("/group"));
  client.do(create("/group/member-", QUEUED));
  client.do(create("/group/lock-", { flags: SEQUENTIAL }));
  client.do(create("/secret", { acl }));
  client.do(create("/secret/lock-", QUEUED));
  assert.deepEqual(heldLocks(client.store.tree), []);
});

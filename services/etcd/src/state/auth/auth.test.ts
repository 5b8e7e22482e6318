import assert from "node:assert/strict";
import { test } from "node:test";

import { keepAliveCommand, authCommand } from "../commands.ts";
import {
  compact,
  grant,
  snapshotOf,
  listed,
  op,
  put,
  refusal,
  remove,
  restored,
  revoke,
  run,
  txn,
  versionIs,
} from "../requests.fixture.ts";
import { EtcdStore } from "../store.ts";
import { type AuthChange } from "./auth-changes.ts";
import { commandOf } from "./guard.ts";

const DENIED = "permission denied";

function change(store: EtcdStore, ...changes: readonly AuthChange[]): string {
  return refusal(run(store, ...changes.map(authCommand)));
}

/** A store in which `ann` may read `a` to `c`, write `b` to `d`, and `root` everything. */
function guarded(): EtcdStore {
  const store = new EtcdStore();
  run(store, put("a", "1"), put("b", "1"), put("x", "secret"));
  const permission = { key: "a", rangeEnd: "d", allows: "read" } as const;
  const outcome = change(
    store,
    { type: "addUser", name: "root", password: "hash" },
    { type: "grantRole", name: "root", role: "root" },
    { type: "addUser", name: "ann", password: "hash" },
    { type: "addRole", name: "team" },
    { type: "grantPermission", name: "team", permission },
    { type: "grantPermission", name: "team", permission: { key: "b", rangeEnd: "e", allows: "write" } },
    { type: "grantRole", name: "ann", role: "team" },
    { type: "enable", secret: "secret" },
  );
  assert.equal(outcome, "auth");
  return store;
}

/** Applies a command as a user, and returns its outcome. */
function as(store: EtcdStore, user: string, command: Uint8Array): string {
  const { revision } = store.accounts;
  return refusal(store.apply(commandOf({ user, authRevision: revision }, command)));
}

test("a user writes and reads only the keys of the granted ranges", () => {
  const store = guarded();
  assert.equal(as(store, "ann", put("b", "2")), "put");
  assert.equal(as(store, "ann", put("d", "2")), "put");
  assert.equal(as(store, "ann", put("a", "2")), DENIED);
  assert.equal(as(store, "ann", put("e", "2")), DENIED);
  assert.equal(as(store, "ann", put("d", "2", { prevKv: true })), DENIED, "d cannot be read");
  assert.equal(as(store, "ann", put("b", "2", { prevKv: true })), "put");
  assert.equal(as(store, "ann", remove("b", "e")), "deleteRange");
  assert.equal(as(store, "ann", remove("b", "e", true)), DENIED);
  assert.equal(as(store, "ann", remove("b", "\0")), DENIED);
  assert.equal(as(store, "root", remove("\0", "\0")), "deleteRange");
});

test("a transaction needs the permissions for its comparisons and both branches, at any depth", () => {
  const store = guarded();
  const hidden = op.txn({ failure: [op.txn({ success: [op.range("x")] })] });
  const requests = {
    allowed: { compare: [versionIs("a", 1)], success: [op.put("b")], failure: [op.range("b")] },
    comparison: { compare: [versionIs("x", 1)] },
    otherBranch: { compare: [versionIs("a", 1)], success: [], failure: [op.put("x")] },
    nestedRead: { success: [hidden] },
    nestedPrevious: { success: [op.txn({ success: [op.put("d", "", { prevKv: true })] })] },
    deletion: { success: [op.remove("a")] },
  };
  for (const [name, request] of Object.entries(requests)) {
    const expected = name === "allowed" ? "txn" : DENIED;
    assert.equal(as(store, "ann", txn(request)), expected, name);
    assert.equal(as(store, "root", txn(request)), "txn", name);
  }
  assert.equal(as(store, "ann", txn({})), "txn");
  assert.equal(as(store, "ghost", txn({})), DENIED);
});

test("a lease is revoked, renewed and used only by users that may write all its keys", () => {
  const store = guarded();
  assert.equal(as(store, "root", grant("7")), "leaseGrant");
  assert.equal(as(store, "root", put("x", "1", { lease: "7" })), "put");
  assert.equal(as(store, "ann", put("b", "1", { lease: "7" })), DENIED);
  assert.equal(as(store, "ann", keepAliveCommand("7")), DENIED);
  assert.equal(as(store, "ann", revoke("7")), DENIED);
  assert.equal(as(store, "ann", grant("8")), "leaseGrant");
  assert.equal(as(store, "ann", put("b", "1", { lease: "8" })), "put");
  assert.equal(as(store, "ann", keepAliveCommand("8")), "leaseKeepAlive");
  assert.equal(as(store, "ann", revoke("8")), "leaseRevoke");
});

test("commands without a user are rejected, except those that members need", () => {
  const store = guarded();
  const empty = "user name is empty";
  for (const command of [put("b"), remove("b"), txn({}), compact(2), grant("1"), revoke("1")]) {
    assert.equal(refusal(store.apply(command)), empty);
  }
  assert.equal(change(store, { type: "disable" }), empty);
});

test("a request with an outdated auth revision is rejected, unless root changes users or roles with it", () => {
  const store = guarded();
  const before = { user: "ann", authRevision: store.accounts.revision };
  assert.equal(as(store, "root", authCommand({ type: "addRole", name: "other" })), "auth");
  assert.equal(refusal(store.apply(commandOf(before, put("b")))), "revision of auth store is old");
  const root = { ...before, user: "root" };
  const again = authCommand({ type: "addRole", name: "third" });
  assert.equal(refusal(store.apply(commandOf(root, again))), "auth");
  assert.equal(as(store, "ann", authCommand({ type: "disable" })), DENIED);
});

test("changes of users and roles have etcd's errors", () => {
  const store = new EtcdStore();
  const cases: readonly (readonly [AuthChange, string])[] = [
    [{ type: "enable", secret: "s" }, "root user does not exist"],
    [{ type: "addUser", name: "", password: "" }, "user name is empty"],
    [{ type: "addUser", name: "root", password: "h" }, "auth"],
    [{ type: "addUser", name: "root", password: "h" }, "user name already exists"],
    [{ type: "enable", secret: "s" }, "root user does not have root role"],
    [{ type: "grantRole", name: "root", role: "none" }, "role name not found"],
    [{ type: "grantRole", name: "none", role: "root" }, "user name not found"],
    [{ type: "revokeRole", name: "root", role: "root" }, "role is not granted to the user"],
    [{ type: "grantRole", name: "root", role: "root" }, "auth"],
    [{ type: "addRole", name: "" }, "role name is empty"],
    [{ type: "addRole", name: "r" }, "auth"],
    [{ type: "addRole", name: "r" }, "role name already exists"],
    [{ type: "deleteRole", name: "none" }, "role name not found"],
    [
      { type: "grantPermission", name: "r", permission: { key: "b", rangeEnd: "a", allows: "read" } },
      "invalid auth management",
    ],
    [
      { type: "revokePermission", name: "r", range: { key: "a", rangeEnd: "" } },
      "permission is not granted to the role",
    ],
    [{ type: "setPassword", name: "none", password: "" }, "user name not found"],
    [{ type: "deleteUser", name: "none" }, "user name not found"],
    [{ type: "enable", secret: "s" }, "auth"],
  ];
  for (const [request, expected] of cases) {
    assert.equal(change(store, request), expected, JSON.stringify(request));
  }
  const guardedChanges: readonly AuthChange[] = [
    { type: "deleteUser", name: "root" },
    { type: "revokeRole", name: "root", role: "root" },
    { type: "deleteRole", name: "root" },
  ];
  for (const request of guardedChanges) {
    assert.equal(as(store, "root", authCommand(request)), "invalid auth management");
  }
});

test("a role that is deleted is taken from its users", () => {
  const store = guarded();
  assert.equal(as(store, "root", authCommand({ type: "deleteRole", name: "team" })), "auth");
  assert.deepEqual(store.accounts.user("ann")?.roles, []);
  assert.equal(as(store, "ann", put("b")), DENIED);
});

test("a snapshot contains users, roles and whether they are enforced", () => {
  const store = guarded();
  const other = restored(snapshotOf(store));
  assert.equal(other.digest(), store.digest());
  assert.deepEqual(other.accounts.state, store.accounts.state);
  assert.equal(as(other, "ann", put("b")), "put");
  assert.equal(as(other, "ann", put("x")), DENIED);
  assert.equal(refusal(other.apply(put("b"))), "user name is empty");
  assert.deepEqual(listed(other, { key: "x", rangeEnd: "" }), ["x=secret"]);
});

test("a fence needs no user, raises the revision, and compacts the history up to it", () => {
  const store = guarded();
  store.apply(store.fenceCommand(1e14));
  assert.equal(as(store, "ann", put("b", "2")), "put");
  assert.deepEqual([store.revision, store.compactRevision], [1e14 + 1, 1e14]);
});

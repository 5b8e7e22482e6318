import assert from "node:assert/strict";
import { test } from "node:test";

import { PAGE } from "@quorate/service";

import type { KeyPermission } from "../../state/auth/auth-changes.ts";
import { authCommand } from "../../state/commands.ts";
import { KeyTable } from "../../state/key-table.ts";
import { compact, grant, put, remove, restored, revoke, run, snapshotOf } from "../../state/requests.fixture.ts";
import { EtcdStore } from "../../state/store.ts";
import { keyOf, textOf } from "./key-text.ts";
import { VisibleKeys } from "./visible-keys.ts";

const ALL_LOCKS = { filter: "", from: 0 };

function storeWith(keys: readonly string[]): EtcdStore {
  const store = new EtcdStore();
  for (const key of keys) run(store, put(key, "v"));
  return store;
}

function numbered(prefix: string, length: number): readonly string[] {
  return Array.from({ length }, (_, i) => prefix + String(i).padStart(5, "0"));
}

function visible(store: EtcdStore): VisibleKeys {
  const ann = store.accessOf({ user: "ann", authRevision: store.accounts.revision });
  return new VisibleKeys(store.view(), store.accounts.enabled ? ann : undefined);
}

/** Enables authentication, with these permissions for `ann`. */
function protect(store: EtcdStore, ...permissions: readonly KeyPermission[]): void {
  const changes = [
    { type: "addUser", name: "root", password: "hash" },
    { type: "grantRole", name: "root", role: "root" },
    { type: "addUser", name: "ann", password: "hash" },
    { type: "addRole", name: "team" },
    ...permissions.map((permission) => ({ type: "grantPermission", name: "team", permission }) as const),
    { type: "grantRole", name: "ann", role: "team" },
    { type: "enable", secret: "secret" },
  ] as const;
  for (const change of changes) assert.equal(run(store, authCommand(change)).type, "auth");
}

/**
 * Collects all keys that a user can reach by browsing. It follows every page, and opens every prefix that is listed as
 * a folder.
 */
function browsed(keys: VisibleKeys, prefix: string, from: string = ""): readonly string[] {
  const { entries, next } = keys.list(prefix, from);
  const found = entries.flatMap(({ path, children }) => {
    if (children === undefined) return keyOf(path);
    const below = browsed(keys, keyOf(path));
    assert.equal(children, below.length);
    return below;
  });
  return next === undefined ? found : [...found, ...browsed(keys, prefix, keyOf(next))];
}

function locksOf(store: EtcdStore): readonly string[] {
  return visible(store)
    .locks(ALL_LOCKS)
    .locks.map(({ name, mode, holders, waiters }) => {
      const lists = [holders, waiters].map((all) => all.map((each) => each.name || each.owner).join(" "));
      return [name, mode, ...lists].join(", ");
    });
}

test("a list folds the prefixes of more than ten keys, and shows the others with their values", () => {
  const store = storeWith([...numbered("many/", 11), "few/a"]);
  run(store, put("binary", "\0\xff"), put("large", "x".repeat(5000)), put("long", keyOf("€".repeat(100))));
  const { entries, total } = visible(store).list("", "");
  assert.equal(total, 15);
  assert.deepEqual(entries, [
    { path: "binary", value: { bytes: 2, hex: "00 ff" }, revision: "14" },
    { path: "few/a", value: { bytes: 1, text: "v" }, revision: "13" },
    { path: "large", value: { bytes: 5000 }, revision: "15" },
    { path: "long", value: { bytes: 300, text: `${"€".repeat(53)}…` }, revision: "16" },
    { path: "many/", children: 11 },
  ]);
});

test("the text of a key names exactly that key", () => {
  const keys = ["a\\x41", "\0\n", "\xff\xfe/", keyOf("größe"), keyOf("\u202e")];
  assert.deepEqual(keys.map(textOf), ["a\\\\x41", "\\x00\\x0a", "\\xff\\xfe/", "größe", "\\xe2\\x80\\xae"]);
  assert.deepEqual(keys.map(textOf).map(keyOf), keys);
});

test("lists, counts and changes contain exactly the keys that the user may read", () => {
  const all = ["\0", "a", ...numbered("a/", 120), ...numbered("b/", 30), "c", "c\0", "d/e", "\xff\xff"];
  const read = (key: string, rangeEnd: string): KeyPermission => ({ key, rangeEnd, allows: "read" });
  for (const permissions of [
    [],
    [read("c", "")],
    [read("a/00005", "a/00100"), read("b/00025", "c"), read("d", "\0")],
    [{ key: "a", rangeEnd: "z", allows: "write" } as const, read("b/", "b0")],
    [read("\0", "\0")],
  ]) {
    const store = storeWith(all);
    protect(store, ...permissions);
    const ann = store.accessOf({ user: "ann", authRevision: store.accounts.revision });
    for (const prefix of ["", "a", "b/0002", "c", "\xff"]) {
      const allowed = all.filter((key) => key.startsWith(prefix) && ann.read(key, "") === undefined);
      const keys = visible(store);
      assert.deepEqual(browsed(keys, prefix), allowed);
      assert.equal(keys.list(prefix, "").total, allowed.length);
      const { changes, isIncomplete } = keys.changes(prefix, 1);
      assert.deepEqual(
        changes.map(({ path }) => keyOf(path)),
        allowed.slice(0, PAGE),
      );
      assert.equal(isIncomplete, allowed.length > PAGE);
    }
  }
});

test("listing one page costs the same however many keys are deleted, grouped into a folder or unreadable", (t) => {
  const workWith = (count: number): number => {
    const store = storeWith(["deleted/", "folded/", "hidden/", "shown-"].flatMap((prefix) => numbered(prefix, count)));
    run(store, remove("deleted/", "deleted0"));
    protect(store, { key: "a", rangeEnd: "g", allows: "read" }, { key: "s", rangeEnd: "t", allows: "read" });
    const spy = t.mock.method(KeyTable.prototype, "newestOf");
    const { entries, total } = visible(store).list("", "");
    assert.deepEqual([entries.length, total], [PAGE, 2 * count]);
    const calls = spy.mock.callCount();
    spy.mock.restore();
    return calls;
  };
  // The factor of 2 allows for variation, because the work depends on how the keys are spread over the tree's leaves.
  const [few, many] = [workWith(120), workWith(6000)];
  assert.ok(many < 2 * few, `${few} and ${many} keys were visited`);
});

test("lists and changes contain only the beginning of a long key, and a list leads to its end", () => {
  const [long, last] = [`a${"\x80".repeat(5000)}`, "\xff".repeat(3000)];
  const all = [...numbered("", PAGE), long.slice(0, 1000), `${long}/1`, `${long}2`, "b", last];
  const keys = visible(storeWith(all));
  const { next = "" } = keys.list("", "");
  const paths = [...keys.list("", keyOf(next)).entries, ...keys.changes("", PAGE + 1).changes];
  for (const path of [next, ...paths.map((each) => each.path)]) {
    assert.ok(keyOf(path).length < 1010);
  }
  assert.deepEqual(browsed(keys, ""), all);
});

test("changes have their kind and value, and a compaction among them is reported", () => {
  const store = storeWith(["k"]);
  run(store, put("k", "w"), put("other"), remove("k"));
  const changes = [
    { type: "changed", path: "k", revision: "3", value: { bytes: 1, text: "w" } },
    { type: "deleted", path: "k", revision: "5" },
  ];
  assert.deepEqual(visible(store).changes("k", 2), { changes, isIncomplete: false });
  run(store, compact(4));
  assert.equal(visible(store).changes("k", 2).isIncomplete, true);
});

function contended(): EtcdStore {
  const store = new EtcdStore();
  run(store, grant("c3"), put("job/c3", "web-1", { lease: "c3" }));
  run(store, grant("a1"), put("job/a1", "", { lease: "a1" }));
  run(store, grant("b2"), put("job/b2", "web-2", { lease: "b2" }));
  return store;
}

test("the oldest key of a lock names its holder, also in a snapshot and after a new value", () => {
  const store = contended();
  assert.deepEqual(locksOf(store), ["job, exclusive, web-1, lease a1 web-2"]);
  run(store, put("job/c3", "new", { lease: "c3" }));
  for (const each of [store, restored(snapshotOf(store))]) {
    assert.deepEqual(locksOf(each), ["job, exclusive, new, lease a1 web-2"]);
  }
});

test("the end of a lease or the deletion of a key ends its part in the lock", () => {
  const store = contended();
  run(store, revoke("c3"));
  assert.deepEqual(locksOf(store), ["job, exclusive, lease a1, web-2"]);
  run(store, remove("job/a1"), put("job/b2"));
  assert.deepEqual(locksOf(store), []);
});

test("shared locks and semaphores are listed with all their holders, and other leased keys are not listed as locks", () => {
  const store = new EtcdStore();
  run(store, grant("a1"));
  for (const [n, entry] of [
    "job/shared",
    "job/shared",
    "pool/permits-2",
    "pool/permits-2",
    "pool/permits-2",
  ].entries()) {
    run(store, put(`__quorate/locks/v1/${entry}-f0-${n}`, `web-${n}`, { lease: "a1" }));
  }
  run(store, put("services/web", "", { lease: "a1" }), put("other/a1"));
  assert.deepEqual(locksOf(store), [
    "__quorate/locks/v1/job, shared, web-0 web-1, ",
    "__quorate/locks/v1/pool, shared, web-2 web-3, web-4",
  ]);
});

test("a user sees a lock only with the permission to read its whole queue", () => {
  for (const [key, count] of [
    ["job/", 1],
    ["job/b", 0],
  ] as const) {
    const store = contended();
    protect(store, { key, rangeEnd: "job0", allows: "read" });
    assert.equal(locksOf(store).length, count);
  }
});

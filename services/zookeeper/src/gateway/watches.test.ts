import assert from "node:assert/strict";
import { test } from "node:test";

import { OPEN_ACL } from "../state/acl.ts";
import { EventType } from "../state/data-tree.ts";
import { type Watcher, Watches } from "./watches.ts";
import { byPath, bySession } from "./words.ts";

const KINDS = ["data", "children", "persistent", "recursive"] as const;

test("the totals of wchs equal those of the lists that wchc and wchp print, without reading any path", (t) => {
  const watches = new Watches(Infinity, () => {});
  const watchers = [1, 2, 3].map((session): Watcher => ({ session, identities: [], notify() {} }));
  let seed = 1;
  const draw = (count: number): number => (seed = (seed * 48_271) % 0x7fff_ffff) % count;
  for (let step = 0; step < 2000; step++) {
    const [kind, path, watcher] = [KINDS[draw(4)]!, `/${draw(4)}`, watchers[draw(3)]!];
    const action = draw(10);
    if (action < 5) watches.add(kind, path, watcher);
    else if (action < 8) watches.remove(kind, path, watcher);
    else if (action < 9) watches.removeAll(watcher);
    else watches.fire({ type: EventType.deleted, path, zxid: 1, acl: OPEN_ACL, parentAcl: OPEN_ACL });
    const listed = [...bySession(watches).values()];
    const expected = { connections: listed.length, paths: byPath(watches).size, total: listed.flat().length };
    assert.deepEqual(watches.summary(), expected);
  }
  watches.add("data", "/a", watchers[0]!);
  t.mock.method(watches.lists.data.byWatcher.get(watchers[0]!)!, Symbol.iterator, () => assert.fail("a path was read"));
  watches.summary();
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { OPEN_ACL } from "../state/acl.ts";
import { DataTree } from "../state/data-tree.ts";
import { Reaper } from "./reaper.ts";

test("a pass over many nodes takes several calls, and finds each node once", () => {
  const tree = new DataTree();
  for (let i = 0; i < 25_000; i++) {
    const lifetime = i % 10 === 0 ? ({ type: "ttl", ttlMs: 1 } as const) : undefined;
    tree.create(`/${i}`, "", OPEN_ACL, lifetime ?? { type: "container" }, { zxid: 1, timeMs: 0 });
  }
  const reaper = new Reaper(1);
  const found = [1, 2, 3].map(() => reaper.due(tree, 0, 1));
  assert.deepEqual(
    found.map(({ length }) => length),
    [1000, 1000, 500],
  );
  assert.equal(new Set(found.flat()).size, 2500);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { type Interval, RangeTree } from "./range-tree.ts";

function idsAround(tree: RangeTree<Interval>, key: string): string[] {
  const ids: string[] = [];
  tree.around(key, ({ id }) => ids.push(id));
  return ids.toSorted();
}

test("the tree finds all ranges that contain a key while ranges are added and removed", () => {
  const [random, tree] = [new Random(1), new RangeTree<Interval>()];
  const all: Interval[] = [];
  const anyKey = (): string => String(random.below(200));
  for (let step = 0; step < 2000; step++) {
    if (all.length > 0 && random.chance(2, 5)) tree.remove(all.splice(random.below(all.length), 1)[0]!);
    else {
      const key = anyKey();
      all.push({ id: String(step), key, end: random.chance(1, 2) ? `${key}\0` : anyKey() });
      tree.add(all.at(-1)!);
    }
    const key = anyKey();
    const expected = all.filter((each) => each.key <= key && key < each.end).map(({ id }) => id);
    assert.deepEqual(idsAround(tree, key), expected.toSorted());
  }
});

test("a search among 10,000 prefixes examines few of them", () => {
  const tree = new RangeTree<Interval>();
  const examined = new Set<string>();
  for (let i = 10_000; i < 20_000; i++) {
    const id = String(i);
    tree.add({
      id,
      end: `${id}0`,
      get key() {
        examined.add(id);
        return `${id}/`;
      },
    });
  }
  examined.clear();
  assert.deepEqual(idsAround(tree, "15000/a"), ["15000"]);
  assert.ok(examined.size < 100, `${examined.size} ranges`);
});

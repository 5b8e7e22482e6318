import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@quorate/kernel";
import { Keyspace } from "./keyspace.ts";
import { isPut, type LogPosition } from "./log.ts";

function keysOf({ tree }: Keyspace): readonly string[] {
  const keys: string[] = [];
  tree.scan("", undefined, ({ segment, slot }: LogPosition) => {
    keys.push(segment.keyAt(slot));
    return true;
  });
  return keys;
}

test("a tree with many keys lists, counts and removes them like a sorted array", () => {
  const random = new Random(7);
  const keyspace = new Keyspace();
  const { tree } = keyspace;
  const living = new Set<string>();
  const dead = new Set<string>();
  const value = new Uint8Array(1);
  const check = (): void => {
    const all = [...living, ...dead].toSorted();
    assert.deepEqual(keysOf(keyspace), all);
    assert.equal(tree.live, living.size);
    const alive = [...living].toSorted();
    for (let i = 0; i < 20; i++) {
      const key = `k${random.below(4000)}`;
      assert.equal(tree.rank(key), alive.filter((other) => other < key).length);
    }
  };
  for (let round = 0; round < 30_000; round++) {
    const key = `k${random.below(round < 20_000 ? 4000 : 300)}`;
    const newest = keyspace.newest(key);
    assert.equal(newest !== undefined, living.has(key) || dead.has(key));
    if (newest === undefined || random.chance(1, 3)) {
      keyspace.put(key, value, "");
      living.add(key);
      dead.delete(key);
    } else if (isPut(newest)) {
      keyspace.delete(key);
      living.delete(key);
      dead.add(key);
    } else {
      keyspace.forget(key);
      dead.delete(key);
    }
    keyspace.commit();
    if (round % 5000 === 0) check();
  }
  check();
  for (const key of living) keyspace.delete(key);
  for (const key of keysOf(keyspace)) keyspace.forget(key);
  assert.deepEqual([tree.live, tree.footprint, keysOf(keyspace)], [0, 0, []]);
});

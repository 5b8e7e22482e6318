import assert from "node:assert/strict";
import { test } from "node:test";

import { MemoryStore } from "./memory-store.ts";
import { TrieNodes } from "./trie-nodes.ts";

const MANY = 100;
const VALUE = Uint8Array.of(1);

async function put(nodes: TrieNodes, prefix: string): Promise<void> {
  for (let i = 0; i < MANY; i++) await nodes.put(`${prefix}${i}`, VALUE);
  await nodes.write([]);
}

test("between two prunings, the keys of old nodes are forgotten, and those of new ones kept", async (t) => {
  const store = new MemoryStore();
  const nodes = new TrieNodes(store, true, MANY - 1);
  const writes = t.mock.method(store, "write");
  const writesOf = async (key: string): Promise<boolean> => {
    await nodes.put(key, VALUE);
    await nodes.write([]);
    return writes.mock.calls.at(-1)!.arguments[0].length > 0;
  };
  await put(nodes, "a");
  assert.equal(await writesOf("a0"), false);
  await put(nodes, "b");
  assert.equal(await writesOf("b0"), false);
  assert.equal(await writesOf("a1"), true);
  const isUsed = nodes.beginPruning();
  assert.deepEqual(["a1", "a2", "b1"].map(isUsed), [true, false, true]);
  // While pruning runs, every written key stays protected, even beyond the usual limit.
  await put(nodes, "c");
  await put(nodes, "d");
  assert.ok(isUsed("c0"));
  nodes.endPruning();
});

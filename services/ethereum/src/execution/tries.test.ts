import assert from "node:assert/strict";
import { test } from "node:test";

import { MerklePatriciaTrie } from "@ethereumjs/mpt";
import { RLP } from "@ethereumjs/rlp";
import { ValueEncoding } from "@ethereumjs/util";

import { MemoryStore } from "../storage/memory-store.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";
import { keccak256 } from "./hashing.ts";
import { listRoot, valueAt, withEntries } from "./tries.ts";

test("the root of a list is that of the library's trie", async () => {
  // The two item sizes give tries with and without inlined nodes (those shorter than a hash). The 300 indexes have
  // encodings of one, two and three bytes.
  for (const bytes of [1, 40]) {
    const trie = new MerklePatriciaTrie();
    const items: Uint8Array[] = [];
    for (let index = 0; index < 300; index++) {
      const item = new Uint8Array(bytes).fill(index + 1);
      items.push(item);
      await trie.put(RLP.encode(index), item);
      assert.deepEqual(listRoot(items), trie.root(), `${index + 1} items of ${bytes} bytes`);
    }
  }
  assert.deepEqual(listRoot([]), new MerklePatriciaTrie().root());
});

test("a trie that receives and loses entries in batches is that of the library", async () => {
  const nodes = new TrieNodes(new MemoryStore());
  const options = { useKeyHashing: true };
  // Insert keys whose hashes share a prefix. They create extension nodes, which later keys then split.
  const all = Array.from({ length: 4000 }, (_, i) => RLP.encode(i));
  const sorted = all.toSorted((a, b) => Buffer.compare(keccak256(a), keccak256(b)));
  for (let from = 0; from < 400; from += 40) {
    const expected = new MerklePatriciaTrie(options);
    let root = expected.root();
    for (const [round, offsets] of [[20], [21], [20, 22], [17, 25], [0, 39], [19, 900]].entries()) {
      const pairs = offsets.map((i) => [sorted[from + i]!, Uint8Array.of(round + 1)] as const);
      for (const [key, value] of pairs) await expected.put(key, value);
      root = await withEntries(nodes, root, pairs);
      assert.deepEqual(root, expected.root());
    }
    const stored = new MerklePatriciaTrie({ ...options, db: nodes, root, valueEncoding: ValueEncoding.Bytes });
    assert.deepEqual(await stored.get(sorted[from + 21]!), Uint8Array.of(2));
    // Deleting the keys again merges branches back into extensions and leaves. Keys 18 and 23 are not in the trie.
    for (const offsets of [[900, 18], [0, 39, 17], [25, 19], [23], [21], [20, 22]]) {
      const keys = offsets.map((i) => sorted[from + i]!);
      for (const key of keys) await expected.del(key);
      root = await withEntries(
        nodes,
        root,
        keys.map((key) => [key, new Uint8Array(0)]),
      );
      assert.deepEqual(root, expected.root());
      for (const key of sorted.slice(from + 17, from + 26)) {
        assert.deepEqual(await valueAt(nodes, root, key), (await expected.get(key)) ?? undefined);
      }
    }
  }
});

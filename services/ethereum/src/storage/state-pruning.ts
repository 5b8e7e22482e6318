/**
 * Deletes the states of old blocks: nodes of tries that no kept state contains.
 *
 * It first finds all nodes of the kept states, and then deletes the others, a few at a time. Meanwhile the chain goes on: what
 * executions have written or used again since the last time is kept as well.
 */

import { setImmediate as otherEvents } from "node:timers/promises";

import { RLP } from "@ethereumjs/rlp";
import { bytesToUnprefixedHex } from "@ethereumjs/util";

import type { Store } from "./store.ts";
import { nodeKeys, type TrieNodes } from "./trie-nodes.ts";

type Item = Uint8Array | readonly Item[];

/** Something that a node refers to, by its key in the store. */
interface Reference {
  readonly key: string;
  readonly kind: "accounts" | "storage" | "code";
}

const HASH_BYTES = 32;
/** Before the hash of code in its key. */
const CODE = "63";
/** Keys that are read or deleted at a time. */
const AT_ONCE = 1000;

/**
 * @param roots - Of the states that are kept.
 * @param isStopped - Ends the work early, which may be continued at any time.
 * @returns the number of deleted nodes.
 */
export async function pruneStates(
  store: Store,
  nodes: TrieNodes,
  roots: readonly Uint8Array[],
  isStopped: () => boolean = () => false,
): Promise<number> {
  const used = nodes.beginPruning();
  try {
    const kept = await reachable(nodes, roots, isStopped);
    let deleted = 0;
    for await (const keys of nodeKeys(store, AT_ONCE)) {
      if (isStopped()) break;
      // Without a pause between the choice and the deletion.
      const old = keys.filter((key) => !kept.has(key) && !used(key));
      await nodes.delete(old);
      deleted += old.length;
    }
    return deleted;
  } finally {
    nodes.endPruning();
  }
}

/** The keys of the nodes and the code that states contain. */
export async function reachable(
  nodes: TrieNodes,
  roots: readonly Uint8Array[],
  isStopped: () => boolean = () => false,
): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  const open = roots.map((root): Reference => {
    return { key: bytesToUnprefixedHex(root), kind: "accounts" };
  });
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (isStopped()) break;
    if (found.has(next.key)) continue;
    found.add(next.key);
    if (found.size % AT_ONCE === 0) await otherEvents();
    const value = next.kind === "code" ? undefined : await nodes.peek(next.key);
    // The empty trie has no node.
    if (value !== undefined) open.push(...referencesOf(RLP.decode(value), next.kind));
  }
  return found;
}

function referencesOf(node: Item, kind: Reference["kind"]): readonly Reference[] {
  if (node instanceof Uint8Array) {
    return node.length === HASH_BYTES ? [{ key: bytesToUnprefixedHex(node), kind }] : [];
  }
  // A branch. Short nodes are a part of it.
  if (node.length !== 2) return node.flatMap((child) => referencesOf(child, kind));
  const [path, value] = node as readonly [Uint8Array, Item];
  const isLeaf = path[0]! >= 0x20;
  if (!isLeaf) return referencesOf(value, kind);
  return kind === "accounts" ? referencesOfAccount(value as Uint8Array) : [];
}

function referencesOfAccount(bytes: Uint8Array): readonly Reference[] {
  const [, , storageRoot, codeHash] = RLP.decode(bytes) as Uint8Array[];
  return [
    { key: bytesToUnprefixedHex(storageRoot!), kind: "storage" },
    { key: CODE + bytesToUnprefixedHex(codeHash!), kind: "code" },
  ];
}

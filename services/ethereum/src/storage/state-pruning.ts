/**
 * Prunes old states by deleting the trie nodes that no kept state contains.
 *
 * This is mark and sweep: it first finds all nodes of the kept states, and then deletes the others in small batches.
 * The chain keeps running meanwhile, so nodes that recent executions have written or reused are kept as well.
 */

import { setImmediate as otherEvents } from "node:timers/promises";

import { RLP } from "@ethereumjs/rlp";
import { bytesToUnprefixedHex } from "@ethereumjs/util";

import type { Store } from "./store.ts";
import { compactNodes, nodeKeys, type TrieNodes } from "./trie-nodes.ts";

type Item = Uint8Array | readonly Item[];

/** A reference from a trie node to another node or to contract code, by its key in the store. */
export interface Reference {
  readonly key: string;
  readonly kind: "accounts" | "storage" | "code";
}

const HASH_BYTES = 32;
/** The prefix that comes before the hash in the key of contract code. */
const CODE = "63";
/** How many keys are read or deleted in one batch. */
const AT_ONCE = 1000;

/**
 * Deletes all trie nodes that the given states do not contain.
 * @param roots - The roots of the states to keep.
 * @param isStopped - Ends the work early when it returns true. A later pass can finish it.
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
      // There must be no await between choosing the keys and deleting them, or an execution could reuse one in between.
      const old = keys.filter((key) => !kept.has(key) && !used(key));
      await nodes.delete(old);
      deleted += old.length;
    }
    if (deleted > 0 && !isStopped()) await compactNodes(store);
    return deleted;
  } finally {
    nodes.endPruning();
  }
}

/** Returns the keys of all trie nodes and contract code that are reachable from the given state roots. */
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
    // The empty trie's root has no stored node.
    if (value !== undefined) open.push(...referencesIn(value, next.kind));
  }
  return found;
}

/** Returns what a stored trie node refers to. Contract code refers to nothing. */
export function referencesIn(value: Uint8Array, kind: Reference["kind"]): readonly Reference[] {
  return kind === "code" ? [] : referencesOf(RLP.decode(value), kind);
}

function referencesOf(node: Item, kind: Reference["kind"]): readonly Reference[] {
  if (node instanceof Uint8Array) {
    return node.length === HASH_BYTES ? [{ key: bytesToUnprefixedHex(node), kind }] : [];
  }
  // This is a branch node. Its short children are embedded in it, so search each child recursively.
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

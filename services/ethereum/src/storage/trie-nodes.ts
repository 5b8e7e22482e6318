/**
 * Stores the nodes of all state tries, and the code of contracts.
 *
 * The storage is content-addressed: each key is the hash of its value, so nothing is ever overwritten. The state after
 * every block stays readable until it is pruned, and a block that is executed but never adopted only leaves unused
 * nodes behind. New nodes are written together with the block that created them.
 */

import { budgetBytes } from "@quorate/net";
import type { BatchDBOp, DB } from "@ethereumjs/util";
import { LRUCache } from "lru-cache";

import { type Change, readFrom, type Store } from "./store.ts";

const CACHE_BYTES = budgetBytes(64 << 20);
/** The estimated memory overhead of a cached node, on top of its value. */
const OVERHEAD_BYTES = 450;
/**
 * By default, pruning spares this many of the most recently written trie nodes. That covers all blocks that are still
 * being built or validated.
 */
const USED_KEYS = 100_000;

export class TrieNodes implements DB<string> {
  private readonly store: Store;
  /** The nodes that were created since the last `write`, and are not on disk yet. */
  private fresh = new Map<string, Uint8Array>();
  /** The batches of nodes whose write to disk is in progress. They stay readable here until it completes. */
  private readonly leaving = new Set<ReadonlyMap<string, Uint8Array>>();
  private readonly cache = new LRUCache<string, Uint8Array>({
    maxSize: CACHE_BYTES,
    sizeCalculation: (value) => value.length + OVERHEAD_BYTES,
  });

  /**
   * The keys of recently written nodes, in two generations. Pruning must not delete them. It is undefined if states are
   * never pruned.
   */
  private used: readonly [Set<string>, ReadonlySet<string>] | undefined;
  private isPruning = false;
  private deleting: Promise<void> = Promise.resolve();

  private readonly usedKeys: number;

  /**
   * @param isPruned - Whether states will be pruned.
   * @param usedKeys - The minimum number of recently written keys to remember between two pruning passes.
   */
  constructor(store: Store, isPruned: boolean = false, usedKeys: number = USED_KEYS) {
    this.store = store;
    this.usedKeys = usedKeys;
    if (isPruned) this.used = [new Set(), new Set()];
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    const known = this.known(key);
    if (known !== undefined) return known;
    const value = await readFrom(this.store, keyOf(key));
    if (value !== undefined) this.cache.set(key, value);
    return value;
  }

  /** Reads a node like {@link get}, but does not add it to the cache. */
  async peek(key: string): Promise<Uint8Array | undefined> {
    return this.known(key) ?? readFrom(this.store, keyOf(key));
  }

  private known(key: string): Uint8Array | undefined {
    const known = this.fresh.get(key) ?? this.cache.get(key);
    if (known !== undefined) return known;
    for (const nodes of this.leaving) if (nodes.has(key)) return nodes.get(key);
    return undefined;
  }

  put(key: string, value: Uint8Array): Promise<void> {
    const { cache, used } = this;
    // The trie library also calls `put` for nodes that it has only read, so skip the nodes that are already on disk. If
    // pruning is off, every cached node is on disk. If it is on, a cached node may have been deleted from disk. Only
    // recently written nodes are then certain to be there, because pruning spares them.
    const isStored = used === undefined ? cache.has(key) : used.some((each) => each.has(key));
    if (!isStored) this.fresh.set(key, value);
    used?.[0].add(key);
    return Promise.resolve();
  }

  del(): Promise<void> {
    return Promise.resolve();
  }

  async batch(operations: BatchDBOp<string>[]): Promise<void> {
    for (const operation of operations) {
      if (operation.type === "put") await this.put(operation.key, operation.value);
    }
  }

  /** Writes the new nodes and the given changes in one atomic batch. */
  async write(changes: readonly Change[]): Promise<void> {
    const { used, fresh: nodes } = this;
    if (used !== undefined && used[0].size > this.usedKeys && !this.isPruning) {
      this.used = [new Set(), used[0]];
    }
    this.fresh = new Map();
    this.leaving.add(nodes);
    const own = Array.from(nodes, ([key, value]): Change => [keyOf(key), value]);
    // Wait for a running deletion. It may include some of these nodes, and must not reach the disk after this write.
    await this.deleting;
    await this.store.write([...own, ...changes]);
    for (const [key, value] of nodes) this.cache.set(key, value);
    this.leaving.delete(nodes);
  }

  /**
   * Starts a pruning pass. Returns a function that tells whether a trie node was written during the pass or shortly
   * before it. Such a node must be kept, because its block may not be stored yet. All written keys are remembered until
   * {@link endPruning}.
   */
  beginPruning(): (key: string) => boolean {
    const [current, older] = this.used ?? [new Set<string>(), new Set<string>()];
    const next = new Set<string>();
    this.used = [next, current];
    this.isPruning = true;
    return (key) => next.has(key) || current.has(key) || older.has(key);
  }

  endPruning(): void {
    this.isPruning = false;
  }

  async delete(keys: readonly string[]): Promise<void> {
    this.deleting = this.store.write(keys.map((key): Change => [keyOf(key), undefined]));
    await this.deleting;
  }

  /** Returns an overlay that can read these nodes, and keeps any new nodes only in memory. */
  temporary(): TrieNodes {
    return new TrieNodes({
      get: (key) => this.get(key.slice(PREFIX.length)),
      keys: () => Promise.resolve([]),
      write: () => Promise.resolve(),
      close: () => Promise.resolve(),
    });
  }

  /** Returns this same object, because all tries share one set of nodes. */
  shallowCopy(): this {
    return this;
  }

  open(): Promise<void> {
    return Promise.resolve();
  }
}

const PREFIX = "s";

/** Yields the keys of all stored nodes, in batches of up to `count`. */
export async function* nodeKeys(store: Store, count: number): AsyncGenerator<readonly string[], void> {
  const from = (gte: string) => store.keys({ gte, lt: `${PREFIX}\uFFFF`, limit: count });
  for (let keys = await from(PREFIX); keys.length > 0; keys = await from(`${keys.at(-1)}\0`)) {
    yield keys.map((key) => key.slice(PREFIX.length));
  }
}

/** Returns the disk space of deleted nodes to the file system. */
export async function compactNodes(store: Store): Promise<void> {
  await store.compact?.(PREFIX);
}

function keyOf(key: string): string {
  return PREFIX + key;
}

/**
 * The nodes of all state tries, and the code of contracts.
 *
 * The key of each is the hash of its value. So nothing is ever changed, the state after every block
 * stays readable unless it is pruned, and a block that is executed but never adopted leaves only
 * unused nodes. New nodes are written together with the block that created them.
 */

import { budgetBytes } from "@quorate/net";
import type { BatchDBOp, DB } from "@ethereumjs/util";
import { LRUCache } from "lru-cache";

import { type Change, readFrom, type Store } from "./store.ts";

const CACHE_BYTES = budgetBytes(64 << 20);
/** Estimated memory of a cached node besides its value. */
const OVERHEAD_BYTES = 450;
/** Blocks that are being built or validated have fewer nodes. */
const USED_KEYS = 100_000;

export class TrieNodes implements DB<string> {
  private readonly store: Store;
  /** Created since the last write. */
  private fresh = new Map<string, Uint8Array>();
  /** Being written. */
  private readonly leaving = new Set<ReadonlyMap<string, Uint8Array>>();
  private readonly cache = new LRUCache<string, Uint8Array>({
    maxSize: CACHE_BYTES,
    sizeCalculation: (value) => value.length + OVERHEAD_BYTES,
  });

  /** The last written nodes, in two generations; undefined if states are not pruned. */
  private used: readonly [Set<string>, ReadonlySet<string>] | undefined;
  private isPruning = false;
  private deleting: Promise<void> = Promise.resolve();

  private readonly usedKeys: number;

  /**
   * @param isPruned - Whether states will be pruned.
   * @param usedKeys - Keys of written nodes that are remembered between two prunings, at least.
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

  /** The same, without a place in the cache. */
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
    // The trie also writes the nodes that it has only read. A cached one may have been deleted since.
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

  /** Writes the new nodes and other changes, all or none. */
  async write(changes: readonly Change[]): Promise<void> {
    const { used, fresh: nodes } = this;
    if (used !== undefined && used[0].size > this.usedKeys && !this.isPruning) {
      this.used = [new Set(), used[0]];
    }
    this.fresh = new Map();
    this.leaving.add(nodes);
    const own = Array.from(nodes, ([key, value]): Change => [keyOf(key), value]);
    // It may concern the same nodes, and must not come after this.
    await this.deleting;
    await this.store.write([...own, ...changes]);
    for (const [key, value] of nodes) this.cache.set(key, value);
    this.leaving.delete(nodes);
  }

  /**
   * Returns whether an execution has written a node meanwhile or shortly before: its block may not be stored yet. All keys are
   * remembered until {@link endPruning}.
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

  /** These nodes, and new ones that are never written. */
  temporary(): TrieNodes {
    return new TrieNodes({
      get: (key) => this.get(key.slice(PREFIX.length)),
      keysAfter: () => Promise.resolve([]),
      write: () => Promise.resolve(),
      close: () => Promise.resolve(),
    });
  }

  /** All tries share the nodes. */
  shallowCopy(): this {
    return this;
  }

  open(): Promise<void> {
    return Promise.resolve();
  }
}

const PREFIX = "s";

/** The keys of all stored nodes, some at a time. */
export async function* nodeKeys(
  store: Store,
  count: number,
): AsyncGenerator<readonly string[], void> {
  let keys = await store.keysAfter(PREFIX, count);
  while (keys.length > 0) {
    const own = keys.filter((key) => key.startsWith(PREFIX));
    yield own.map((key) => key.slice(PREFIX.length));
    if (own.length < keys.length) return;
    keys = await store.keysAfter(own.at(-1)!, count);
  }
}

function keyOf(key: string): string {
  return PREFIX + key;
}

/** Stores executed blocks, and indexes the canonical chain by block number, by transaction hash and by its logs. */

import { budgetBytes } from "@quorate/net";
import { LRUCache } from "lru-cache";

import { decodeExecuted, encodeExecuted, type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import type { Rules } from "../execution/rules.ts";
import { hashOf, type Hex } from "../execution/transactions.ts";
import { type HeightRange, heightsWith, logKeys, type LogPattern, sortable } from "./log-index.ts";
import { type Change, readFrom, type Store } from "./store.ts";

const CACHE_BYTES = budgetBytes(32 << 20);
/**
 * A cached block's memory use is estimated as twice its encoded size, plus these overheads per block and per
 * transaction.
 */
const BLOCK_BYTES = 8192;
const TRANSACTION_BYTES = 2500;
const NOTHING = new Uint8Array(0);
/**
 * The name of a stored pointer to a block. The consensus protocol sets `head`, `safe` and `finalized`. `oldestState`
 * points to the oldest block whose state has not been pruned. On a node that started from a downloaded state, the
 * blocks after `lastExecuted` and up to `lastSkipped` have not been executed.
 */
export type Pointer = "head" | "safe" | "finalized" | "oldestState" | "lastExecuted" | "lastSkipped";

export class BlockStore {
  private readonly store: Store;
  private readonly rules: Rules;
  private readonly cache = new LRUCache<Hex, ExecutedBlock>({ maxSize: CACHE_BYTES });

  constructor(store: Store, rules: Rules) {
    this.store = store;
    this.rules = rules;
  }

  /** Looks up an executed block by its hash, whether or not it is canonical. */
  async get(hash: Hex): Promise<ExecutedBlock | undefined> {
    const cached = this.cache.get(hash);
    if (cached !== undefined) return cached;
    const bytes = await readFrom(this.store, `b${hash}`);
    if (bytes === undefined) return undefined;
    const block = decodeExecuted(bytes, this.rules);
    this.remember(block, bytes.length);
    return block;
  }

  private remember(block: ExecutedBlock, bytes: number): void {
    const size = BLOCK_BYTES + 2 * bytes + TRANSACTION_BYTES * block.receipts.length;
    this.cache.set(block.hash, block, { size });
  }

  /** The hash of the canonical block at a height. */
  async hashAt(number: number): Promise<Hex | undefined> {
    return textOf(await readFrom(this.store, numberKey(number)));
  }

  /** Yields the heights of the canonical blocks whose logs may match a pattern. See {@link heightsWith}. */
  withLogs(pattern: LogPattern, range: HeightRange, signal?: AbortSignal): AsyncIterable<number> {
    return heightsWith(this.store, pattern, range, signal);
  }

  /** Returns the hash of the canonical block that contains a transaction. */
  async blockOf(transaction: Hex): Promise<Hex | undefined> {
    return textOf(await this.store.get(`t${transaction}`));
  }

  async pointerTarget(pointer: Pointer): Promise<Hex | undefined> {
    return textOf(await this.store.get(`m${pointer}`));
  }

  /** Caches a block, and returns the store changes that persist it. */
  adding(block: ExecutedBlock): readonly Change[] {
    const bytes = encodeExecuted(block);
    this.remember(block, bytes.length);
    return [[`b${block.hash}`, bytes]];
  }

  /** Returns the database change that sets a named pointer, such as `head`, to a block. */
  pointing(pointer: Pointer, hash: Hex): Change {
    return [`m${pointer}`, bytesOf(hash)];
  }

  /** Returns the change that indexes a canonical block which was not executed. */
  skipping(number: number, hash: Hex): Change {
    return [numberKey(number), bytesOf(hash)];
  }

  /** Returns the store changes that update the indexes when `added` replaces `removed` in the canonical chain. */
  replacing(removed: readonly ExecutedBlock[], added: readonly ExecutedBlock[]): readonly Change[] {
    // The deletions come first, because the last change of a key counts, and both branches may have the same key.
    return [...removed.flatMap(indexEntries).map(([key]): Change => [key, undefined]), ...added.flatMap(indexEntries)];
  }
}

/** Returns the entries that the indexes have for a canonical block. */
function indexEntries(block: ExecutedBlock): readonly Change[] {
  const hash = bytesOf(block.hash);
  return [
    [numberKey(numberOf(block)), hash],
    ...block.block.transactions.map((tx): Change => [`t${hashOf(tx)}`, hash]),
    ...logKeys(block).map((key): Change => [key, NOTHING]),
  ];
}

export function numberKey(number: number): string {
  return `n${sortable(number)}`;
}

function bytesOf(hash: Hex): Uint8Array {
  return Buffer.from(hash, "latin1");
}

function textOf(bytes: Uint8Array | undefined): Hex | undefined {
  // The cast is safe because `bytesOf` wrote these bytes from a hex string.
  return bytes === undefined ? undefined : (Buffer.from(bytes).toString("latin1") as Hex);
}

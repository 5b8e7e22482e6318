/** Stores executed blocks, and indexes the canonical chain by block number and by transaction hash. */

import { budgetBytes } from "@quorate/net";
import { LRUCache } from "lru-cache";

import { decodeExecuted, encodeExecuted, type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import type { Rules } from "../execution/rules.ts";
import { hashOf, type Hex } from "../execution/transactions.ts";
import { type Change, readFrom, type Store } from "./store.ts";

const CACHE_BYTES = budgetBytes(32 << 20);
/**
 * A cached block's memory use is estimated as twice its encoded size, plus these overheads per block and per
 * transaction.
 */
const BLOCK_BYTES = 8192;
const TRANSACTION_BYTES = 2500;
/** The length of a hash as text: `0x` and 64 hex digits. */
const HASH_LENGTH = 66;
/**
 * The name of a stored pointer to a block. The consensus protocol sets `head`, `safe` and `finalized`. `oldestState`
 * points to the oldest block whose state has not been pruned. On a node that started from a downloaded state, the
 * blocks after `lastExecuted` and up to `lastSkipped` have not been executed.
 */
export type Mark = "head" | "safe" | "finalized" | "oldestState" | "lastExecuted" | "lastSkipped";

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
    const entry = textOf(await readFrom(this.store, numberKey(number)));
    // `replacing` writes each entry as the block's hash, followed by the height of the last block with logs.
    return entry?.slice(0, HASH_LENGTH) as Hex | undefined;
  }

  /** Returns the height of the last canonical block with logs, at or below `number`. It is -1 if there is none. */
  async lastWithLogs(number: number): Promise<number> {
    const entry = textOf(await readFrom(this.store, numberKey(number)));
    if (entry === undefined) return -1;
    return Number(entry.slice(HASH_LENGTH));
  }

  /** Returns the hash of the canonical block that contains a transaction. */
  async blockOf(transaction: Hex): Promise<Hex | undefined> {
    return textOf(await this.store.get(`t${transaction}`));
  }

  async marked(mark: Mark): Promise<Hex | undefined> {
    return textOf(await this.store.get(`m${mark}`));
  }

  /** Caches a block, and returns the store changes that persist it. */
  adding(block: ExecutedBlock): readonly Change[] {
    const bytes = encodeExecuted(block);
    this.remember(block, bytes.length);
    return [[`b${block.hash}`, bytes]];
  }

  /** Returns the database change that sets a named pointer, such as `head`, to a block. */
  marking(mark: Mark, hash: Hex): Change {
    return [`m${mark}`, bytesOf(hash)];
  }

  /** Returns the change that indexes a canonical block which was not executed. It counts as a block that may have logs. */
  skipping(number: number, hash: Hex): Change {
    return [numberKey(number), bytesOf(`${hash}${number}`)];
  }

  /**
   * Returns the store changes that update the indexes when `added` replaces `removed` in the canonical chain.
   * @param withLogs - The height of the last block with logs before `added`, or -1.
   */
  replacing(removed: readonly ExecutedBlock[], added: readonly ExecutedBlock[], withLogs: number): readonly Change[] {
    const changes = new Map<string, Uint8Array | undefined>();
    let last = withLogs;
    for (const each of removed) {
      changes.set(numberKey(numberOf(each)), undefined);
      for (const tx of each.block.transactions) changes.set(`t${hashOf(tx)}`, undefined);
    }
    for (const each of added) {
      const hash = bytesOf(each.hash);
      const number = numberOf(each);
      if (each.receipts.some(({ logs }) => logs.length > 0)) last = number;
      changes.set(numberKey(number), bytesOf(`${each.hash}${last}`));
      for (const tx of each.block.transactions) changes.set(`t${hashOf(tx)}`, hash);
    }
    return [...changes];
  }
}

function numberKey(number: number): string {
  return `n${number.toString(16).padStart(12, "0")}`;
}

function bytesOf(hash: Hex): Uint8Array {
  return Buffer.from(hash, "latin1");
}

function textOf(bytes: Uint8Array | undefined): Hex | undefined {
  // The cast is safe because `bytesOf` wrote these bytes from a hex string.
  return bytes === undefined ? undefined : (Buffer.from(bytes).toString("latin1") as Hex);
}

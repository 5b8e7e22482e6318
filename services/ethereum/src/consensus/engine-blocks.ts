/**
 * Stores the consensus engine's blocks beside the executed ones, because other nodes may ask for them. Each block has
 * two hashes, one in the engine and one in the execution layer, and these entries also map the first to the second.
 */

import { type Block, blockCodec, type ChainCheckpoint, type Hash, recordCodec } from "@quorate/blockchain";
import { decode, encode, invariant } from "@quorate/kernel";

import type { Hex } from "../execution/transactions.ts";
import type { Change, Store } from "../storage/store.ts";

/** The length of the execution hash (`0x` and 64 hex digits) that is stored in front of each engine block. */
const HASH_LENGTH = 66;
const CHECKPOINT = "mcheckpoint";

/** Returns the change that stores an engine block, together with the hash of its executed block. */
export function storing(hash: Hash, block: Block, executed: Hex): Change {
  return [`c${hash}`, Buffer.concat([Buffer.from(executed), encode(blockCodec, block)])];
}

/** Returns the change that makes a block the canonical one at its height. Without a hash, it clears that height. */
export function indexing(height: number, hash: Hash | undefined): Change {
  return [`h${height}`, hash === undefined ? undefined : Buffer.from(hash)];
}

/** Returns the execution layer's hash for a stored engine block. */
export async function executedHashOf(store: Store, hash: Hash): Promise<Hex | undefined> {
  const stored = await store.get(`c${hash}`);
  // The cast is safe because `storing` wrote these bytes from a hex string.
  return stored && (Buffer.from(stored.subarray(0, HASH_LENGTH)).toString() as Hex);
}

/** Reads the engine's hash of the block at a height of the canonical chain. The genesis block has no such entry. */
export async function storedHash(store: Store, height: number): Promise<Hash | undefined> {
  const hash = await store.get(`h${height}`);
  return hash && Buffer.from(hash).toString();
}

/** Reads the engine's block at a height of the canonical chain. */
export async function storedBlock(store: Store, height: number): Promise<Block | undefined> {
  const hash = await storedHash(store, height);
  const stored = hash === undefined ? undefined : await store.get(`c${hash}`);
  return stored && decode(blockCodec, stored.subarray(HASH_LENGTH));
}

/** Reads up to `count` consecutive blocks of the canonical chain. It stops once their payloads exceed `bytes`. */
export async function storedBlocks(
  store: Store,
  { from, count, bytes }: Readonly<Record<"from" | "count" | "bytes", number>>,
): Promise<readonly Block[]> {
  const blocks: Block[] = [];
  let read = 0;
  for (let height = from; height < from + count && read <= bytes; height++) {
    const block = await storedBlock(store, height);
    if (block === undefined) break;
    blocks.push(block);
    read += block.payload.length;
  }
  return blocks;
}

/**
 * Returns the change that stores a checkpoint: the block from which an engine with an empty log continues. A download
 * from other nodes and a restored backup both leave one, because they fill the store but not the engine's log.
 */
export function checkpointing({ block, state, updates }: ChainCheckpoint): Change {
  // Leave out the payload, because it can be large and the engine never reads the payload of its starting block.
  const header = { ...block, payload: new Uint8Array(0) };
  return [CHECKPOINT, encode(recordCodec, { type: "root", block: header, state, updates })];
}

export async function storedCheckpoint(store: Store): Promise<ChainCheckpoint | undefined> {
  const bytes = await store.get(CHECKPOINT);
  if (bytes === undefined) return undefined;
  const record = decode(recordCodec, bytes);
  invariant(record.type === "root", "a checkpoint is stored as a root record");
  const { block, state, updates } = record;
  return { block, state, updates };
}

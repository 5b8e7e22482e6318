/**
 * Keccak-256 with a cache for short inputs. Execution hashes the same addresses, topics and storage keys again and
 * again, and one hash takes as long as a hundred EVM instructions.
 */

import { keccak_256 } from "@noble/hashes/sha3.js";
import wasm from "hash-wasm/dist/keccak.umd.min.js";
import { LRUCache } from "lru-cache";

/** The longest input that is cached. It is two words, which is what Solidity hashes to locate an entry of a mapping. */
const SHORT_BYTES = 64;
const cache = new LRUCache<string, Uint8Array>({ max: 40_000 });

let hasher: Awaited<ReturnType<typeof wasm.createKeccak>> | undefined;

/**
 * Switches to the WebAssembly implementation, which is four to seven times as fast but cannot be loaded synchronously.
 */
export async function loadFastHashing(): Promise<void> {
  hasher ??= await wasm.createKeccak(256);
}

/** Hashes `data`. The result may be shared through the cache, so the caller must not modify it. */
export function keccak256(data: Uint8Array): Uint8Array {
  if (data.length > SHORT_BYTES) return compute(data);
  const key = textOf(data);
  let hash = cache.get(key);
  if (hash === undefined) cache.set(key, (hash = compute(data)));
  return hash;
}

/** Turns a few bytes into a key for a `Map`, with one character for each. It is faster than any encoding. */
export function textOf(bytes: Uint8Array): string {
  // The cast is safe because `apply` accepts anything that is like an array.
  return String.fromCharCode.apply(null, bytes as unknown as number[]);
}

/** Returns the key under which the store has a trie node with this hash. */
export function keyOf(hash: Uint8Array): string {
  return hash.toHex();
}

function compute(data: Uint8Array): Uint8Array {
  return hasher?.init().update(data).digest("binary") ?? keccak_256(data);
}

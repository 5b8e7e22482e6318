/**
 * Keccak-256 with a memory for short inputs. Execution hashes the same addresses, topics and keys of storage again and again, and
 * a hash takes as long as a hundred instructions of a contract.
 */

import { keccak_256 } from "@noble/hashes/sha3.js";
import wasm from "hash-wasm/dist/keccak.umd.min.js";

/** Two words, as for the key of a mapping's entry. */
const SHORT_BYTES = 64;
/** Of one generation. When it is full, the older one is dropped. */
const MOST = 20_000;

let recent = new Map<string, Uint8Array>();
let older: ReadonlyMap<string, Uint8Array> = new Map();

let hasher: Awaited<ReturnType<typeof wasm.createKeccak>> | undefined;

/** Changes to WebAssembly, which is four to seven times as fast but cannot be loaded synchronously. */
export async function loadFastHashing(): Promise<void> {
  hasher ??= await wasm.createKeccak(256);
}

/** The result is shared: it must not be changed. */
export function keccak256(data: Uint8Array): Uint8Array {
  if (data.length > SHORT_BYTES) return compute(data);
  const key = Buffer.from(data.buffer, data.byteOffset, data.length).toString("latin1");
  const known = recent.get(key);
  if (known !== undefined) return known;
  const hash = older.get(key) ?? compute(data);
  if (recent.size >= MOST) {
    older = recent;
    recent = new Map();
  }
  recent.set(key, hash);
  return hash;
}

function compute(data: Uint8Array): Uint8Array {
  return hasher?.init().update(data).digest("binary") ?? keccak_256(data);
}

/** A cache of recently read values. All value files in a thread share one cache. */

import type { ValueRef } from "@quorate/consensus";

/** The memory overhead of a cache entry, on top of its value's bytes. */
const ENTRY_BYTES = 256;

/** One generation of the cache: the cached values of each file, by file name. */
type Generation = Map<string, { readonly values: Map<ValueRef, Uint8Array>; bytes: number }>;

/**
 * Approximates an LRU cache with two generations, each half the total size. When the young generation is full, it
 * becomes the old one, and the previous old one is dropped.
 */
export class ValueCache {
  private readonly halfBytes: number;
  private young: Generation = new Map();
  private old: Generation = new Map();
  private youngBytes = 0;

  constructor(maxBytes: number) {
    this.halfBytes = maxBytes / 2;
  }

  has(file: string, ref: ValueRef): boolean {
    return this.young.get(file)?.values.has(ref) === true || this.old.get(file)?.values.has(ref) === true;
  }

  get(file: string, ref: ValueRef): Uint8Array | undefined {
    const young = this.young.get(file)?.values.get(ref);
    if (young !== undefined) return young;
    const old = this.old.get(file)?.values.get(ref);
    if (old !== undefined) this.add(file, ref, old);
    return old;
  }

  add(file: string, ref: ValueRef, value: Uint8Array): void {
    const bytes = value.length + ENTRY_BYTES;
    if (bytes > this.halfBytes) return;
    if (this.youngBytes + bytes > this.halfBytes) {
      this.old = this.young;
      this.young = new Map();
      this.youngBytes = 0;
    }
    const part = this.young.get(file) ?? { values: new Map<ValueRef, Uint8Array>(), bytes: 0 };
    this.young.set(file, part);
    part.values.set(ref, value);
    part.bytes += bytes;
    this.youngBytes += bytes;
  }

  bytesOf(file: string): number {
    return (this.young.get(file)?.bytes ?? 0) + (this.old.get(file)?.bytes ?? 0);
  }

  forget(file: string): void {
    this.youngBytes -= this.young.get(file)?.bytes ?? 0;
    this.young.delete(file);
    this.old.delete(file);
  }
}

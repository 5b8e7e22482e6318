/** Values that were read lately. All files of a thread share one. */

import type { ValueRef } from "@quorate/consensus";

/** Memory of an entry besides its bytes. */
const ENTRY_BYTES = 256;

/** By the name of the file. */
type Generation = Map<string, { readonly values: Map<ValueRef, Uint8Array>; bytes: number }>;

/** Has two generations of half of its size. When the young one is full, the old one is dropped. */
export class ValueCache {
  private readonly halfBytes: number;
  private young: Generation = new Map();
  private old: Generation = new Map();
  private youngBytes = 0;

  constructor(maxBytes: number) {
    this.halfBytes = maxBytes / 2;
  }

  has(file: string, ref: ValueRef): boolean {
    return [this.young, this.old].some((each) => each.get(file)?.values.has(ref) === true);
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

/**
 * The values of a file that are not durable yet, in ascending order. Their memory is used again: memory that outlasts a commit
 * would be freed only by full collections of the heap.
 */

import type { ValueRef } from "@quorate/consensus";

const SLAB_BYTES = 512 << 10;
const SPARE_SLABS = 12;

/** The content of a buffer at one time. */
export interface Buffered {
  readonly values: readonly (readonly [ValueRef, Buffer])[];
  readonly bytes: number;
  readonly slabs: readonly Buffer[];
}

export class WriteBuffer {
  bytes = 0;
  private readonly values = new Map<ValueRef, Buffer>();
  /** Those with values since the last {@link take}, of which the last has room from `offset` on. */
  private slabs: Buffer[] = [];
  private offset = SLAB_BYTES;
  private readonly spare: Buffer[] = [];

  /** The lowest reference; Infinity if there is none. */
  get firstRef(): ValueRef {
    const [first = Infinity] = this.values.keys();
    return first;
  }

  /** Valid until {@link free}. */
  get(ref: ValueRef): Buffer | undefined {
    return this.values.get(ref);
  }

  /** Returns the room for a value. */
  add(ref: ValueRef, length: number): Buffer {
    const room = length > SLAB_BYTES / 4 ? Buffer.allocUnsafe(length) : this.cut(length);
    this.values.set(ref, room);
    this.bytes += length;
    return room;
  }

  /** The values so far. They stay until {@link free}, which precedes the next call. */
  take(): Buffered {
    const { bytes, slabs } = this;
    this.slabs = [];
    this.offset = SLAB_BYTES;
    return { values: [...this.values], bytes, slabs };
  }

  free({ values, bytes, slabs }: Buffered): void {
    for (const [ref] of values) this.values.delete(ref);
    this.bytes -= bytes;
    this.spare.push(...slabs.slice(0, SPARE_SLABS - this.spare.length));
  }

  private cut(length: number): Buffer {
    if (this.offset + length > SLAB_BYTES) {
      this.slabs.push(this.spare.pop() ?? Buffer.allocUnsafeSlow(SLAB_BYTES));
      this.offset = 0;
    }
    this.offset += length;
    return this.slabs.at(-1)!.subarray(this.offset - length, this.offset);
  }
}

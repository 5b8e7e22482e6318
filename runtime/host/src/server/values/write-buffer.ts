/**
 * Buffers a file's values until they are durable, in ascending order of their references. The memory comes from
 * reusable slabs, because buffers that live as long as a commit would only be freed by a full garbage collection.
 */

import type { ValueRef } from "@quorate/consensus";

const SLAB_BYTES = 512 << 10;
const SPARE_SLABS = 12;

/** The buffer's contents at the time of one {@link WriteBuffer.take}. */
export interface Buffered {
  readonly values: readonly (readonly [ValueRef, Buffer])[];
  readonly bytes: number;
  readonly slabs: readonly Buffer[];
}

export class WriteBuffer {
  bytes = 0;
  private readonly values = new Map<ValueRef, Buffer>();
  /** The slabs that have received values since the last {@link take}. The last one has free room from `offset` on. */
  private slabs: Buffer[] = [];
  private offset = SLAB_BYTES;
  private readonly spare: Buffer[] = [];

  /** The lowest buffered reference, or Infinity if the buffer is empty. */
  get firstRef(): ValueRef {
    const [first = Infinity] = this.values.keys();
    return first;
  }

  /** Returns a buffered value. Its bytes are valid until {@link free} releases it. */
  get(ref: ValueRef): Buffer | undefined {
    return this.values.get(ref);
  }

  /** Reserves room for a value, and returns that room for the caller to fill. */
  add(ref: ValueRef, length: number): Buffer {
    const room = length > SLAB_BYTES / 4 ? Buffer.allocUnsafe(length) : this.cut(length);
    this.values.set(ref, room);
    this.bytes += length;
    return room;
  }

  /**
   * Returns all buffered values for writing. They stay readable until {@link free}, which must be called before the
   * next `take`.
   */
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

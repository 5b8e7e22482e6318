/** Collects the frames for one write to the write-ahead log, in a buffer that is reused. */

import { frameBytes, INVENTORY, MARK, RECORD, writeFrame } from "./frame.ts";

const FIRST_BYTES = 64 * 1024;

/**
 * The bytes of one write to the write-ahead log, in this order:
 * - a "mark" frame, which states that all earlier records are durable;
 * - optionally an "inventory" frame, which repeats the placeholders that stand in for earlier records if those are
 *   damaged;
 * - the new records.
 */
export class Batch {
  bytes: Uint8Array = Buffer.allocUnsafeSlow(FIRST_BYTES);
  private view: DataView = viewOf(this.bytes);
  /** Number of bytes used. */
  size = 0;
  /** Number of records in the batch. `recordBytes` is the size of their frames. */
  records = 0;
  recordBytes = 0;
  /**
   * Sequence number of the batch's first record. The marker frame at the start of the batch carries the same number.
   */
  first = 0;
  /** Sequence number of the batch's last record, or `first - 1` if it has none. */
  last = 0;

  /** Begins the batch with a marker frame, which states that all records before `sequence` were already durable. */
  begin(salt: number, sequence: number): void {
    this.first = sequence;
    this.last = sequence - 1;
    this.size = writeFrame(this.bytes, this.view, 0, salt, MARK, 0, sequence);
  }

  /**
   * Adds an "inventory" frame, which holds a second copy of earlier records' placeholders. A placeholder is the short
   * stand-in that recovery returns for a damaged record. Call this only directly after `begin`.
   */
  addInventory(salt: number, inventory: Uint8Array): void {
    this.reserve(this.size + frameBytes(inventory.length));
    const { bytes, view, size, first } = this;
    this.size = writeFrame(bytes, view, size, salt, INVENTORY, 0, first, inventory);
  }

  /** Copies a record into the batch. */
  add(salt: number, group: number, sequence: number, record: Uint8Array, placeholder: Uint8Array): void {
    const length = frameBytes(record.length, placeholder.length);
    this.reserve(this.size + length);
    const { bytes, view, size } = this;
    this.size = writeFrame(bytes, view, size, salt, RECORD, group, sequence, record, placeholder);
    this.last = sequence;
    this.records++;
    this.recordBytes += length;
  }

  /** Empties the batch for reuse; a buffer larger than `keepBytes` is released. */
  clear(keepBytes: number): void {
    this.size = 0;
    this.records = 0;
    this.recordBytes = 0;
    if (this.bytes.length > keepBytes) this.adopt(Buffer.allocUnsafeSlow(FIRST_BYTES));
  }

  private reserve(bytes: number): void {
    if (bytes <= this.bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(bytes, this.bytes.length * 2));
    larger.set(this.bytes.subarray(0, this.size));
    this.adopt(larger);
  }

  private adopt(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.view = viewOf(bytes);
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/**
 * Keeps a second copy of the log records' placeholders, the short stand-ins that recovery returns for damaged records.
 *
 * A frame's header identifies its record even if the payload is damaged. But a disk loses whole sectors, and a small
 * record's header is in the same sector as its payload. So the log repeats the placeholders in a later *inventory*
 * frame, at least a page after the records.
 *
 * This follows the redundant headers of TigerBeetle's log, and the identifiers that "Protocol-Aware Recovery" (FAST
 * 2018, §3.4.1) stores apart from entries.
 */

import { copySmall, readUint53, writeUint53 } from "./frame.ts";

/**
 * Minimum distance in bytes between a record and the second copy of its placeholder, so that one bad page cannot
 * destroy both.
 */
const PAGE_BYTES = 4096;
const HEAD_BYTES = 12;
const ENTRY_BYTES = 6;
const FIRST_BYTES = 4096;

/** Group and placeholder of a record. */
export interface RecordIdentity {
  readonly group: number;
  /** Empty if the record has no placeholder. */
  readonly placeholder: Uint8Array;
}

/**
 * Placeholders of consecutive records: u64 first sequence number, u32 count, then for each record
 * u32 group, u16 length, placeholder.
 */
class Page {
  /** Bytes that this page's records take up in the log. */
  logBytes = 0;
  /** Sequence number of the last record; 0 if there is none. */
  last = 0;
  private bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  private view: DataView = new DataView(this.bytes.buffer);
  private size = HEAD_BYTES;
  private first = 0;

  add(group: number, sequence: number, placeholder: Uint8Array, logBytes: number): void {
    const end = this.size + ENTRY_BYTES + placeholder.length;
    if (end > this.bytes.length) this.grow(end);
    const { view, size } = this;
    view.setUint32(size, group, true);
    view.setUint16(size + 4, placeholder.length, true);
    copySmall(placeholder, this.bytes, size + ENTRY_BYTES);
    this.size = end;
    if (this.last === 0) this.first = sequence;
    this.last = sequence;
    this.logBytes += logBytes;
  }

  /** The payload of the inventory's frame, valid until the page is cleared. */
  encode(): Uint8Array {
    writeUint53(this.view, 0, this.first);
    this.view.setUint32(8, this.last - this.first + 1, true);
    return this.bytes.subarray(0, this.size);
  }

  clear(): void {
    this.size = HEAD_BYTES;
    this.logBytes = 0;
    this.last = 0;
  }

  private grow(bytes: number): void {
    const larger = new Uint8Array(Math.max(bytes, this.bytes.length * 2));
    larger.set(this.bytes.subarray(0, this.size));
    this.bytes = larger;
    this.view = new DataView(larger.buffer);
  }
}

/**
 * Collects the placeholders of new records, the short stand-ins that recovery returns after damage. Once the log has
 * grown by a page, it hands them out to be written a second time.
 */
export class Inventory {
  /**
   * The placeholders that are to be written to the log a second time now. Each time the log has grown by a page,
   * placeholders move one stage on: from `filling` to `ready`, and from `ready` to `due`.
   */
  private due: Page = new Page();
  private ready: Page = new Page();
  private filling: Page = new Page();

  add(group: number, sequence: number, placeholder: Uint8Array, logBytes: number): void {
    this.filling.add(group, sequence, placeholder, logBytes);
  }

  /**
   * Returns the placeholders that should be repeated in the next write to the log, or undefined if none are due. The
   * bytes are valid until the next call.
   */
  take(): Uint8Array | undefined {
    if (this.filling.logBytes < PAGE_BYTES) return undefined;
    const spare = this.due;
    spare.clear();
    this.due = this.ready;
    this.ready = this.filling;
    this.filling = spare;
    return this.due.last === 0 ? undefined : this.due.encode();
  }

  /**
   * Called when recovery finds that the placeholders up to record `last` already have their second copy in the log.
   * They need not be written again.
   */
  onRecovered(last: number): void {
    if (this.ready.last > last) return;
    this.ready.clear();
    [this.ready, this.filling] = [this.filling, this.ready];
  }
}

/**
 * Reads an inventory, and adds its records in `[from, to)` to `known`. Returns the sequence number of its last record.
 */
export function readInventory(
  payload: Uint8Array,
  from: number,
  to: number,
  known: Map<number, RecordIdentity>,
): number {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  if (payload.length < HEAD_BYTES) return 0;
  let sequence = readUint53(view, 0);
  const end = sequence + view.getUint32(8, true);
  for (let at = HEAD_BYTES; sequence < end && at + ENTRY_BYTES <= payload.length; sequence++) {
    const placeholderEnd = at + ENTRY_BYTES + view.getUint16(at + 4, true);
    if (sequence >= from && sequence < to) {
      const placeholder = payload.subarray(at + ENTRY_BYTES, placeholderEnd);
      known.set(sequence, { group: view.getUint32(at, true), placeholder });
    }
    at = placeholderEnd;
  }
  return end - 1;
}

/** Writes jute, ZooKeeper's serialisation, into one growing buffer that is reused. */

import { Buffer } from "node:buffer";

const FIRST_BYTES = 4096;
const SHORT_LENGTH = 48;
const TWO_32 = 0x1_0000_0000;

export class JuteWriter {
  length = 0;
  private buffer: Buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);

  /** Begins a packet. {@link endPacket} takes the returned offset and fills in the length. */
  beginPacket(): number {
    const start = this.length;
    this.int(0);
    return start;
  }

  endPacket(start: number): void {
    this.replaceInt(start, this.length - start - 4);
  }

  /** Overwrites the number at `offset`. */
  replaceInt(offset: number, value: number): void {
    this.buffer.writeInt32BE(value, offset);
  }

  boolean(value: boolean): void {
    this.reserve(1);
    this.buffer[this.length++] = value ? 1 : 0;
  }

  int(value: number): void {
    this.reserve(4);
    const { buffer, length } = this;
    buffer[length] = value >>> 24;
    buffer[length + 1] = value >>> 16;
    buffer[length + 2] = value >>> 8;
    buffer[length + 3] = value;
    this.length = length + 4;
  }

  /** A 64-bit number between -2^53 and 2^53. */
  long(value: number): void {
    this.int(Math.floor(value / TWO_32));
    this.int(value | 0);
  }

  text(value: string): void {
    // Write the number of characters as the length, and correct it afterwards if needed. That is rare, because most
    // paths are ASCII.
    const start = this.length;
    this.int(value.length);
    this.reserve(value.length * 3);
    const written = this.ascii(value) ? value.length : this.buffer.write(value, this.length, "utf8");
    this.length += written;
    if (written !== value.length) this.replaceInt(start, written);
  }

  /** Writes a buffer from a string with one character per byte. Undefined is written as null. */
  binary(value: string | undefined): void {
    if (value === undefined) return this.int(-1);
    this.int(value.length);
    this.reserve(value.length);
    this.length += this.buffer.write(value, this.length, "latin1");
  }

  /** Writes bytes as they are, without a length prefix. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.buffer.set(bytes, this.length);
    this.length += bytes.length;
  }

  vector<T>(items: readonly T[], item: (writer: JuteWriter, value: T) => void): void {
    this.int(items.length);
    for (const value of items) item(this, value);
  }

  /** Returns everything written, valid until the next write, and resets the writer. */
  take(): Uint8Array {
    const written = this.buffer.subarray(0, this.length);
    this.length = 0;
    return written;
  }

  /** Copies a short ASCII string, which is faster than a call into the runtime. Returns false for any other string. */
  private ascii(value: string): boolean {
    if (value.length > SHORT_LENGTH) return false;
    const { buffer, length } = this;
    for (let i = 0; i < value.length; i++) {
      const unit = value.charCodeAt(i);
      if (unit >= 0x80) return false;
      buffer[length + i] = unit;
    }
    return true;
  }

  private reserve(extra: number): void {
    const needed = this.length + extra;
    if (needed <= this.buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(this.buffer.length * 2, needed));
    this.buffer.copy(larger, 0, 0, this.length);
    this.buffer = larger;
  }
}

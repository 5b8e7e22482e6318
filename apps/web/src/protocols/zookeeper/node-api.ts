/**
 * Browser replacements for the few Node.js APIs that a simulated ZooKeeper server calls. `tools/build/without-node.mjs`
 * substitutes them when it builds the page.
 */

type Encoding = "utf8" | "latin1";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

function bytesOf(text: string, encoding: Encoding): Uint8Array {
  if (encoding === "utf8") return encoder.encode(text);
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/**
 * A minimal stand-in for Node's `Buffer`. The ZooKeeper service also calls this class's string conversions with a plain
 * `Uint8Array` as `this`, so they must not use any other member of the class.
 */
class Bytes extends Uint8Array {
  utf8Slice(start: number, end: number): string {
    return decoder.decode(this.subarray(start, end));
  }

  latin1Slice(start: number, end: number): string {
    return Array.from(this.subarray(start, end), (byte) => String.fromCharCode(byte)).join("");
  }

  latin1Write(text: string, offset: number): number {
    this.set(bytesOf(text, "latin1"), offset);
    return text.length;
  }

  override toString(encoding: Encoding = "utf8"): string {
    return encoding === "utf8" ? this.utf8Slice(0, this.length) : this.latin1Slice(0, this.length);
  }

  write(text: string, offset: number, encoding: Encoding): number {
    const bytes = bytesOf(text, encoding);
    this.set(bytes, offset);
    return bytes.length;
  }

  writeInt32BE(value: number, offset: number): void {
    new DataView(this.buffer, this.byteOffset).setInt32(offset, value);
  }

  readUInt32BE(): number {
    return new DataView(this.buffer, this.byteOffset).getUint32(0);
  }

  copy(target: Uint8Array, offset: number, start: number, end: number): void {
    target.set(this.subarray(start, end), offset);
  }
}

interface BufferApi {
  readonly prototype: Bytes;
  allocUnsafe(length: number): Bytes;
  allocUnsafeSlow(length: number): Bytes;
  from(source: string | readonly number[], encoding?: Encoding): Bytes;
}

export const Buffer: BufferApi = {
  prototype: Bytes.prototype,
  allocUnsafe: (length) => new Bytes(length),
  allocUnsafeSlow: (length) => new Bytes(length),
  from: (source, encoding = "utf8") => {
    return new Bytes(typeof source === "string" ? bytesOf(source, encoding) : source);
  },
};

/** Computes the same CRC-32 as zlib, one bit at a time. */
export function crc32(data: string | Uint8Array): number {
  let crc = ~0;
  for (const byte of typeof data === "string" ? encoder.encode(data) : data) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xed_b8_83_20 : 0);
  }
  return ~crc >>> 0;
}

/** Returns a fixed heap limit. The server derives its quotas from it, and no simulated run reaches them. */
export function getHeapStatistics(): { readonly heap_size_limit: number } {
  return { heap_size_limit: 2 ** 31 };
}

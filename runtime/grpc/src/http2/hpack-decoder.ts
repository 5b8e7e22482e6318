/**
 * The HPACK decoder (RFC 7541) for the peer's header blocks. Each connection has one.
 *
 * A busy client sends the same few bytes for every request, because all its headers are already in HPACK's tables.
 * Those bytes decode to the same headers until the dynamic table changes. So the decoder keeps a small direct-mapped
 * cache of decoded blocks, each valid for one version of the dynamic table. A hit returns the same HeaderBlock object
 * as before, including whatever the gRPC layer has cached in it.
 */

import { type Field, HeaderBlock, makeField } from "./header-block.ts";
import { decodeHuffman } from "./huffman.ts";
import { ConnectionError, Http2Code } from "./protocol.ts";
import { firstDynamicIndex, staticTable } from "./static-table.ts";

const cacheSlots = 32;
const maxCachedBytes = 256;

interface CachedBlock {
  readonly bytes: Uint8Array;
  readonly version: number;
  readonly block: HeaderBlock;
}

/** Decodes header blocks. After a COMPRESSION_ERROR the connection must be closed. */
export class HpackDecoder {
  /** The SETTINGS_HEADER_TABLE_SIZE that the server has announced. */
  private readonly capacityLimit: number;
  /** Maximum size of a decoded header list. */
  private readonly listLimit: number;
  /** The current capacity of the dynamic table, which is at most `capacityLimit`. */
  private capacity: number;
  /**
   * HPACK's dynamic table, as a ring buffer. `newest` is the position of the latest entry, which has the HPACK index
   * 62.
   */
  private readonly ring: (Field | undefined)[];
  private newest = 0;
  private count = 0;
  private size = 0;
  /** Increased whenever the dynamic table changes. */
  private version = 0;
  private readonly cache: (CachedBlock | undefined)[] = Array.from({ length: cacheSlots });
  /** Buffer for decoded Huffman strings. */
  private scratch: Buffer = Buffer.alloc(256);
  /** The current position in the block. */
  private at = 0;

  constructor(capacityLimit: number, listLimit: number) {
    this.capacityLimit = capacityLimit;
    this.capacity = capacityLimit;
    this.listLimit = listLimit;
    let slots = 1;
    while (slots * 32 < capacityLimit) slots *= 2;
    this.ring = Array.from({ length: slots });
  }

  /** Decodes the complete header block in `source[start, end)`. The result is cached and must not be modified. */
  decode(source: Buffer, start: number, end: number): HeaderBlock {
    const length = end - start;
    if (length > maxCachedBytes) return this.decodeFields(source, start, end);
    let hash = length;
    for (let i = start; i < end; i++) hash = (Math.imul(hash, 31) + source[i]!) | 0;
    const slot = (hash ^ (hash >>> 16)) & (cacheSlots - 1);
    const cached = this.cache[slot];
    if (cached !== undefined && cached.version === this.version) {
      if (same(cached.bytes, source, start, length)) return cached.block;
    }
    const version = this.version;
    const block = this.decodeFields(source, start, end);
    if (version === this.version) {
      this.cache[slot] = { bytes: Buffer.from(source.subarray(start, end)), version, block };
    }
    return block;
  }

  private decodeFields(source: Buffer, start: number, end: number): HeaderBlock {
    const block = new HeaderBlock();
    let sizeUpdateAllowed = true;
    this.at = start;
    while (this.at < end) {
      const byte = source[this.at]!;
      if (byte >= 0x80) {
        block.add(this.field(this.integer(source, end, 0x7f)), this.listLimit);
      } else if (byte >= 0x40) {
        const field = this.literal(source, end, 0x3f);
        this.insert(field);
        block.add(field, this.listLimit);
      } else if (byte >= 0x20) {
        if (!sizeUpdateAllowed) throw compressionError("a table size update within a block");
        this.resize(this.integer(source, end, 0x1f));
        continue;
      } else {
        block.add(this.literal(source, end, 0x0f), this.listLimit);
      }
      sizeUpdateAllowed = false;
    }
    return block;
  }

  /**
   * Reads an HPACK integer (RFC 7541 §5.1). Its size is limited, because no integer in a valid header block exceeds
   * 2^28.
   */
  private integer(source: Buffer, end: number, mask: number): number {
    let value = source[this.at++]! & mask;
    if (value < mask) return value;
    for (let shift = 0; shift < 28; shift += 7) {
      if (this.at >= end) throw compressionError("a header block ends within an integer");
      const byte = source[this.at++]!;
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw compressionError("an integer in a header block is too large");
  }

  private literal(source: Buffer, end: number, mask: number): Field {
    const index = this.integer(source, end, mask);
    const name = index === 0 ? this.string(source, end) : this.field(index).name;
    return makeField(name, this.string(source, end));
  }

  private string(source: Buffer, end: number): string {
    if (this.at >= end) throw compressionError("a header block ends before a string");
    const huffman = source[this.at]! >= 0x80;
    const length = this.integer(source, end, 0x7f);
    const from = this.at;
    if (length > end - from) throw compressionError("a header block ends within a string");
    this.at = from + length;
    if (!huffman) return source.toString("latin1", from, this.at);
    if (this.scratch.length < length * 2) this.scratch = Buffer.alloc(length * 2);
    return this.scratch.toString("latin1", 0, decodeHuffman(source, from, this.at, this.scratch));
  }

  private field(index: number): Field {
    if (index === 0) throw compressionError("header field 0 does not exist");
    if (index < firstDynamicIndex) return staticTable[index - 1]!;
    const age = index - firstDynamicIndex;
    if (age >= this.count) throw compressionError(`header field ${index} is not in the table`);
    return this.ring[(this.newest - age) & (this.ring.length - 1)]!;
  }

  private insert(field: Field): void {
    this.version++;
    if (field.size > this.capacity) {
      this.evictTo(0);
      return;
    }
    this.evictTo(this.capacity - field.size);
    this.newest = (this.newest + 1) & (this.ring.length - 1);
    this.ring[this.newest] = field;
    this.count++;
    this.size += field.size;
  }

  private resize(capacity: number): void {
    if (capacity > this.capacityLimit) throw compressionError("the table size exceeds its limit");
    this.capacity = capacity;
    this.version++;
    this.evictTo(capacity);
  }

  private evictTo(size: number): void {
    while (this.size > size) {
      const oldest = (this.newest - this.count + 1) & (this.ring.length - 1);
      this.size -= this.ring[oldest]!.size;
      this.ring[oldest] = undefined;
      this.count--;
    }
  }
}

function compressionError(reason: string): ConnectionError {
  return new ConnectionError(Http2Code.compressionError, reason);
}

function same(bytes: Uint8Array, source: Uint8Array, start: number, length: number): boolean {
  if (bytes.length !== length) return false;
  for (let i = 0; i < length; i++) if (bytes[i] !== source[start + i]) return false;
  return true;
}

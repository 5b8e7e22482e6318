/**
 * Compact binary codecs, composed of small typed ones.
 *
 * A codec is checked against a hand-written type, so types remain the documentation, and the
 * encoding is explicit. Decoders compare every length with the remaining bytes before they allocate
 * memory, and invalid bytes throw {@link MalformedInput}. There is no `eval`, so the code runs
 * under a strict content security policy.
 */

import { crc32c } from "./crc32c.ts";
import { InvariantViolation } from "./invariant.ts";

/**
 * Encodes and decodes values of type `T`.
 *
 * @example
 * const date = {
 *   write: (writer, value) => uint.write(writer, value.getTime()),
 *   read: (reader) => new Date(uint.read(reader)),
 * };
 */
export interface Codec<T> {
  write(writer: Writer, value: T): void;
  /** @throws MalformedInput for bytes that are not an encoded `T`. */
  read(reader: Reader): T;
}

/** Thrown for invalid bytes, which a correct peer never sends. */
export class MalformedInput extends Error {
  override readonly name = "MalformedInput";
}

/**
 * Validates received data: the condition must hold for every message that a correct node sends (K20).
 * @throws MalformedInput if the condition is false. The sender is at fault, so the receiver closes the connection and
 *   keeps running.
 */
export function demand(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new MalformedInput(claim);
}

/** A growing buffer. Reuse it for many values, since allocating a new one is expensive. */
export class Writer {
  bytes: Uint8Array = new Uint8Array(256);
  length = 0;

  /** Ensures that there is space for `extra` more bytes. */
  reserve(extra: number): void {
    if (this.length + extra <= this.bytes.length) return;
    const larger = new Uint8Array(Math.max(this.bytes.length * 2, this.length + extra));
    larger.set(this.bytes.subarray(0, this.length));
    this.bytes = larger;
  }

  byte(value: number): void {
    this.reserve(1);
    this.bytes[this.length++] = value;
  }

  /** Appends `bytes` as they are, without a length. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** The written bytes, valid until the next write. */
  view(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  /**
   * Returns the written bytes without copying them, and empties the writer.
   * @param next - The buffer that the writer continues with; its content is overwritten.
   */
  detach(next: Uint8Array = new Uint8Array(Math.max(256, this.length))): Uint8Array {
    const written = this.view();
    this.bytes = next;
    this.length = 0;
    return written;
  }

  /** A copy of the written bytes. */
  finish(): Uint8Array {
    return this.bytes.slice(0, this.length);
  }
}

/** Reads bytes sequentially. */
export class Reader {
  offset = 0;
  readonly bytes: Uint8Array;
  /** The limits of the {@link strict} codec that is reading, if any. `items` counts down. */
  limits: { items: number; readonly textBytes: number } | undefined;
  /** Caches `bytes.buffer` on first use, because in V8 that getter is as slow as creating a view. */
  private buffer: ArrayBufferLike | undefined;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** Number of remaining bytes. */
  get left(): number {
    return this.bytes.length - this.offset;
  }

  byte(): number {
    const value = this.bytes[this.offset++];
    if (value === undefined) throw new MalformedInput("input ends early");
    return value;
  }

  /** The next `length` bytes, as a view of the input. */
  take(length: number): Uint8Array {
    if (length > this.left) throw new MalformedInput("length beyond the end of the input");
    const start = this.bytes.byteOffset + this.offset;
    this.offset += length;
    return new Uint8Array((this.buffer ??= this.bytes.buffer), start, length);
  }
}

/**
 * A writer that {@link encode} reuses between calls, because growing a new buffer costs more than the writing itself.
 * Undefined while a call is using it.
 */
let scratch: Writer | undefined = new Writer();
/** Maximum size of a buffer that is kept for reuse. */
const SCRATCH_BYTES = 4 << 20;

/**
 * Encodes one value into a newly allocated array.
 * @example
 * encode(text, "a").length; // 2
 */
export function encode<T>(codec: Codec<T>, value: T): Uint8Array {
  // A codec may call `encode` for a part of its value. That nested call finds `scratch` taken and uses a new writer.
  const writer = scratch ?? new Writer();
  scratch = undefined;
  writer.length = 0;
  codec.write(writer, value);
  const encoded = writer.finish();
  if (writer.bytes.length <= SCRATCH_BYTES) scratch = writer;
  return encoded;
}

/**
 * Decodes one value, which must use all of `bytes`.
 *
 * @example
 * decode(uint, encode(uint, 300)); // 300
 */
export function decode<T>(codec: Codec<T>, bytes: Uint8Array): T {
  const reader = new Reader(bytes);
  const value = codec.read(reader);
  if (reader.offset !== bytes.length) throw new MalformedInput("input has extra bytes");
  return value;
}

/** Returns whether `bytes` hold exactly one valid value, with no bytes left over. */
export function decodes(codec: Pick<Codec<unknown>, "read">, bytes: Uint8Array): boolean {
  const reader = new Reader(bytes);
  try {
    codec.read(reader);
  } catch (error) {
    if (error instanceof MalformedInput) return false;
    throw error;
  }
  return reader.left === 0;
}

/**
 * Returns the CRC-32C of a value's encoding, or 0 for `undefined`. A state machine can add up such checksums to get a
 * digest of its state, and adjust the sum whenever one value changes.
 */
export function checksumOf<T>(codec: Codec<T>, value: T | undefined): number {
  if (value === undefined) return 0;
  const writer = scratch ?? new Writer();
  scratch = undefined;
  writer.length = 0;
  codec.write(writer, value);
  if (writer.bytes.length <= SCRATCH_BYTES) scratch = writer;
  return crc32c(writer.bytes, 0, writer.length);
}

/** An unsigned integer below 2^53: seven bits per byte, lowest first. */
export const uint: Codec<number> = {
  write(writer, value) {
    if (!(value >= 0 && Number.isSafeInteger(value))) {
      throw new InvariantViolation(`${value} is not an unsigned integer below 2^53`);
    }
    writer.reserve(8);
    const { bytes } = writer;
    let { length } = writer;
    while (value >= 0x8000_0000) {
      bytes[length++] = (value % 0x80) | 0x80;
      value = Math.floor(value / 0x80);
    }
    while (value >= 0x80) {
      bytes[length++] = (value & 0x7f) | 0x80;
      value >>>= 7;
    }
    bytes[length++] = value;
    writer.length = length;
  },
  read(reader) {
    const first = reader.byte();
    if (first < 0x80) return first;
    let value = first & 0x7f;
    let scale = 0x80;
    for (let i = 1; i < 8; i++) {
      const byte = reader.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break;
        if (byte === 0) demand(reader.limits === undefined, "integer padded with zeros");
        return value;
      }
      scale *= 0x80;
    }
    throw new MalformedInput("integer too large");
  },
};

/**
 * A codec for an unsigned integer below `limit`. Decoding rejects larger numbers, so the receiver can add to the result
 * without an overflow.
 */
export function uintBelow(limit: number): Codec<number> {
  return {
    write: (writer, value) => uint.write(writer, value),
    read(reader) {
      const value = uint.read(reader);
      if (value >= limit) throw new MalformedInput("integer too large");
      return value;
    },
  };
}

/** A signed integer between -2^52 and 2^52, in zigzag encoding: small magnitudes are short. */
export const int: Codec<number> = {
  write(writer, value) {
    uint.write(writer, value < 0 ? -2 * value - 1 : 2 * value);
  },
  read(reader) {
    const value = uint.read(reader);
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  },
};

export const bool: Codec<boolean> = {
  write: (writer, value) => writer.byte(value ? 1 : 0),
  read(reader) {
    const byte = reader.byte();
    if (byte > 1) throw new MalformedInput("neither true nor false");
    return byte === 1;
  },
};

/** Bytes with their length as a prefix. The decoded value is a view of the input, not a copy. */
export const bytes: Codec<Uint8Array> = {
  write(writer, value) {
    uint.write(writer, value.length);
    writer.raw(value);
  },
  read: (reader) => reader.take(uint.read(reader)),
};

/** UTF-8 text with its length in bytes as a prefix. Lone surrogates become U+FFFD. */
export const text: Codec<string> = {
  write(writer, value) {
    const { length } = value;
    if (length <= SHORT_WRITE) {
      writer.reserve(length + 1);
      if (copyAscii(value, writer.bytes, writer.length + 1)) {
        writer.bytes[writer.length] = length;
        writer.length += length + 1;
        return;
      }
    }
    bytes.write(writer, borrowedUtf8(value));
  },
  read(reader) {
    const length = uint.read(reader);
    if (reader.limits !== undefined) demand(length <= reader.limits.textBytes, "text too long");
    return readUtf8(reader, length);
  },
};

/**
 * A list of values with their number as a prefix. Each item must have at least one byte. The package exports it as
 * `array`, because `list` is a CRDT there.
 *
 * @example
 * const names = array(text);
 */
export function list<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    write(writer, values) {
      uint.write(writer, values.length);
      for (const value of values) item.write(writer, value);
    },
    read(reader) {
      const length = uint.read(reader);
      if (length > reader.left) throw new MalformedInput("list longer than the input");
      if (reader.limits !== undefined) demand((reader.limits.items -= length) >= 0, "too many items");
      const values: T[] = [];
      for (let i = 0; i < length; i++) values.push(item.read(reader));
      return values;
    },
  };
}

/**
 * A value that may be `undefined`.
 *
 * @example
 * const leader = option(text);
 */
export function option<T>(item: Codec<T>): Codec<T | undefined> {
  return {
    write(writer, value) {
      bool.write(writer, value !== undefined);
      if (value !== undefined) item.write(writer, value);
    },
    read: (reader) => (bool.read(reader) ? item.read(reader) : undefined),
  };
}

/** A string from a fixed list, encoded as its index. You may append to the list, but never reorder it. */
export function oneOf<const T extends string>(words: readonly T[]): Codec<T> {
  return {
    write(writer, value) {
      const at = words.indexOf(value);
      if (at < 0) throw new InvariantViolation(`${value} is none of ${words.join(", ")}`);
      writer.byte(at);
    },
    read(reader) {
      const word = words[reader.byte()];
      if (word === undefined) throw new MalformedInput("unknown word");
      return word;
    },
  };
}

/** One codec for each field of `T`; an optional field is encoded as `T | undefined`. */
export type Fields<T> = { readonly [K in keyof T]-?: Codec<T[K]> };

/**
 * An object with these fields, encoded in order.
 *
 * @example
 * const point = struct({ x: int, y: int });
 */
export function struct<T extends object>(fields: Fields<T>): Codec<T> {
  const keys = Object.keys(fields);
  const codecs = Object.values<Codec<unknown>>(fields);
  return {
    write(writer, value) {
      // The mapped type above guarantees that `keys` are exactly the keys of T.
      const record = value as { readonly [key: string]: unknown };
      for (let i = 0; i < keys.length; i++) codecs[i]!.write(writer, record[keys[i]!]);
    },
    read(reader) {
      const value: { [key: string]: unknown } = {};
      for (let i = 0; i < keys.length; i++) value[keys[i]!] = codecs[i]!.read(reader);
      return value as T;
    },
  };
}

/**
 * A union whose members are told apart by their `type` field. Each member is encoded with a numeric tag. The tags are
 * part of the protocol, so you may add new ones but never renumber them.
 * @example
 * const message = union({ ping: [1, { round: uint }], bye: [2, {}] });
 */
export function union<T extends { readonly type: string }>(members: {
  readonly [K in T["type"]]: readonly [tag: number, fields: Fields<Omit<Extract<T, { readonly type: K }>, "type">>];
}): Codec<T> {
  interface Member {
    readonly tag: number;
    readonly type: string;
    readonly keys: readonly string[];
    readonly codecs: readonly Codec<unknown>[];
  }
  const byTag: (Member | undefined)[] = [];
  const byType = new Map<string, Member>();
  for (const type in members) {
    const [tag, fields] = members[type as T["type"]];
    const keys = Object.keys(fields);
    const codecs = Object.values<Codec<unknown>>(fields);
    const member: Member = { tag, type, keys, codecs };
    if (byTag[tag] !== undefined) throw new InvariantViolation(`tag ${tag} is used twice`);
    byTag[tag] = member;
    byType.set(type, member);
  }
  return {
    write(writer, value) {
      const member = byType.get(value.type);
      if (member === undefined) throw new InvariantViolation(`no codec for ${value.type}`);
      writer.byte(member.tag);
      const record = value as unknown as { readonly [key: string]: unknown };
      const { keys, codecs } = member;
      for (let i = 0; i < keys.length; i++) codecs[i]!.write(writer, record[keys[i]!]);
    },
    read(reader) {
      const member = byTag[reader.byte()];
      if (member === undefined) throw new MalformedInput("unknown tag");
      const value: { [key: string]: unknown } = { type: member.type };
      const { keys, codecs } = member;
      for (let i = 0; i < keys.length; i++) value[keys[i]!] = codecs[i]!.read(reader);
      return value as unknown as T;
    },
  };
}

/**
 * Wraps the codec of a message that untrusted peers may send. An item of one byte can become an object of a hundred, so
 * the message's length alone does not bound the memory that decoding takes. The wrapped codec refuses a message whose
 * lists have more than `items` items together, or that has a text of more than `textBytes` bytes. It also refuses
 * integers that are padded with zeros, so that each value has only one encoding.
 */
export function strict<T>(codec: Codec<T>, limits: { readonly items: number; readonly textBytes: number }): Codec<T> {
  return {
    write: (writer, value) => codec.write(writer, value),
    read(reader) {
      const outer = reader.limits;
      reader.limits = { ...limits };
      const value = codec.read(reader);
      reader.limits = outer;
      return value;
    },
  };
}

// All browsers and servers have these two classes, but the pure packages are compiled without any host's types.
declare const TextEncoder: new () => {
  encode(text: string): Uint8Array;
  encodeInto(text: string, target: Uint8Array): { written: number };
};
declare const TextDecoder: new (label: string, options: object) => { decode(bytes: Uint8Array): string };

// They are created on first use, so that the modules for browsers load in Jest's `jsdom` environment, which hides them.
let encoder: InstanceType<typeof TextEncoder> | undefined;
let decoder: InstanceType<typeof TextDecoder> | undefined;

/** Text passes through this buffer if it fits, because allocating an array costs more than the conversion. */
const textBuffer = new Uint8Array(16 << 10);
/** ASCII text up to these lengths is converted by a loop, which is faster for names than a call into the runtime. */
const SHORT_WRITE = 64;
const SHORT_READ = 32;

/** Encodes text as UTF-8. Lone surrogates become U+FFFD. */
export function utf8(value: string): Uint8Array {
  if (value.length <= SHORT_WRITE) {
    const ascii = new Uint8Array(value.length);
    if (copyAscii(value, ascii, 0)) return ascii;
  }
  return new Uint8Array(borrowedUtf8(value));
}

/** Copies `value` to `target` from index `at` on. Gives up and returns false if it is not ASCII. */
function copyAscii(value: string, target: Uint8Array, at: number): boolean {
  for (let i = 0; i < value.length; i++) {
    const unit = value.charCodeAt(i);
    if (unit >= 0x80) return false;
    target[at + i] = unit;
  }
  return true;
}

/** Encodes text as UTF-8. The caller must copy the result, because the next call may overwrite it. */
function borrowedUtf8(value: string): Uint8Array {
  encoder ??= new TextEncoder();
  // A UTF-16 code unit takes at most three bytes.
  if (value.length * 3 > textBuffer.length) return encoder.encode(value);
  return textBuffer.subarray(0, encoder.encodeInto(value, textBuffer).written);
}

/**
 * Reads `length` bytes of UTF-8. A byte order mark at the start is part of the text.
 * @throws MalformedInput also for overlong forms and surrogates.
 */
export function readUtf8(reader: Reader, length: number): string {
  if (length > SHORT_READ || length > reader.left) {
    const view = reader.take(length);
    // Browsers refuse to decode a view of a resizable or a shared buffer. The latter has no `resizable` property.
    return decodeUtf8((view.buffer as { resizable?: boolean }).resizable === false ? view : view.slice());
  }
  // Short text is copied, because the first view of a small input makes V8 move that input out of its heap.
  const { bytes: input, offset } = reader;
  reader.offset += length;
  // oxlint-disable-next-line unicorn/no-new-array -- An array of the final length is faster than one that grows.
  const units = new Array<number>(length);
  let bits = 0;
  for (let i = 0; i < length; i++) bits |= units[i] = textBuffer[i] = input[offset + i]!;
  if (bits >= 0x80) return decodeUtf8(textBuffer.subarray(0, length));
  // A single character, such as a keystroke in a document, is faster without the spread.
  return length === 1 ? String.fromCharCode(bits) : String.fromCharCode(...units);
}

function decodeUtf8(input: Uint8Array): string {
  decoder ??= new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  try {
    return decoder.decode(input);
  } catch (error) {
    // Invalid bytes cause a TypeError. Safari 18 throws a RangeError once a decoder has read 2 GiB, and a new one
    // works.
    decoder = undefined;
    throw (error as Error).name === "TypeError" ? new MalformedInput("not UTF-8") : error;
  }
}

/**
 * Estimates the memory of an update's content without decoding it, and that of a document's content. The size in bytes
 * says little about either: an empty object takes two bytes in an update, next to nothing in the compressed stored
 * form, and 64 bytes in memory. The constants are for 64-bit V8, and err on the high side.
 */

import { MalformedInput, Reader } from "@quorate/kernel";

import { Branch } from "../core/branch.ts";
import { ANY, BINARY, EMBED, FORMAT, GC, JSONS, SKIP, STRING, SUBDOCUMENT, TOMBSTONE, TYPE } from "../core/content.ts";
import { DocumentError } from "../core/errors.ts";
import type { Store } from "../core/store.ts";
import { MAX_DEPTH } from "../wire/any.ts";
import { takeBytes, takeCount, takeInt, takeUint } from "../wire/wire.ts";

export const ITEM_BYTES = 144;
/** Memory for one list. This matters for maps, where every key has its own list. */
export const LIST_BYTES = 320;
/** Memory for the log of one client. A store has one for each client that an update has mentioned. */
export const CLIENT_BYTES = 400;
/** Memory for one deleted range while its update is being applied. */
const RANGE_BYTES = 64;
/** Memory for any plain value. Strings, containers and keys take the following amounts in addition. */
const VALUE_BYTES = 32;
const CHARACTER_BYTES = 4;
const KEY_BYTES = 96;
const OBJECT_BYTES = 96;
const ARRAY_BYTES = 320;
const BINARY_BYTES = 384;

export interface Weight {
  /** Memory that the whole update takes once it is decoded, in bytes. */
  readonly decodedBytes: number;
  /** The number of structs that the document lacks, their encoded size, and the memory of their content. */
  readonly newStructs: number;
  readonly newEncodedBytes: number;
  readonly newContentBytes: number;
  /** The number of clients that the update mentions and that the document does not know. */
  readonly newClients: number;
}

/**
 * Weighs an update for the document in `store`. Malformed bytes are no error here: the result then covers what comes
 * before them, which is all that the decoder builds before it rejects the update.
 * @param maxBytes - Weighing stops soon after `decodedBytes` has exceeded this.
 */
export function weightOf(store: Store, update: Uint8Array, maxBytes: number = Infinity): Weight {
  const scale = new Scale(store, update);
  try {
    scale.weigh(maxBytes);
  } catch (error) {
    if (!(error instanceof DocumentError || error instanceof MalformedInput)) throw error;
  }
  return scale;
}

/** Returns the memory of the texts and plain values in a store, in bytes. It visits all of them. */
export function contentWeightOf(store: Store): number {
  let bytes = 0;
  for (let item = 0; item < store.used; item++) {
    const content = store.content[item];
    if (content === null || content instanceof Branch) continue;
    if (typeof content === "string") bytes += content.length * CHARACTER_BYTES;
    else if (Array.isArray(content)) for (const value of content) bytes += valueWeightOf(value);
    else if (content instanceof Uint8Array) bytes += valueWeightOf(content);
    // An embed, a format mark or a subdocument.
    else for (const field of Object.values(content ?? {})) bytes += valueWeightOf(field);
  }
  return bytes;
}

function valueWeightOf(value: unknown): number {
  if (typeof value === "string") return VALUE_BYTES + value.length * CHARACTER_BYTES;
  if (typeof value !== "object" || value === null) return VALUE_BYTES;
  if (value instanceof Uint8Array) return VALUE_BYTES + BINARY_BYTES + value.length;
  let bytes = VALUE_BYTES;
  if (Array.isArray(value)) {
    for (const each of value) bytes += valueWeightOf(each);
    return bytes + ARRAY_BYTES;
  }
  for (const key in value) bytes += KEY_BYTES + key.length * CHARACTER_BYTES + valueWeightOf(Reflect.get(value, key));
  return bytes + OBJECT_BYTES;
}

/** Reads an update in the same steps as `wire/decode.ts`, but only adds up what those steps would allocate. */
class Scale implements Weight {
  newStructs = 0;
  newEncodedBytes = 0;
  newContentBytes = 0;
  newClients = 0;
  private structureBytes = 0;
  private contentBytes = 0;
  private readonly clients = new Set<number>();
  private readonly store: Store;
  private readonly reader: Reader;

  constructor(store: Store, update: Uint8Array) {
    this.store = store;
    this.reader = new Reader(update);
  }

  get decodedBytes(): number {
    return this.structureBytes + this.contentBytes + this.clients.size * CLIENT_BYTES;
  }

  weigh(maxBytes: number): void {
    const { reader } = this;
    for (let sections = takeCount(reader); sections > 0 && this.decodedBytes <= maxBytes; sections--) {
      let structs = takeCount(reader);
      const known = this.store.knownLog(this.client())?.next ?? 0;
      for (let clock = takeUint(reader); structs > 0 && this.decodedBytes <= maxBytes; structs--) {
        const [offset, contentBytes] = [reader.offset, this.contentBytes];
        const info = reader.byte();
        const isGap = (info & 0x1f) === SKIP;
        clock += isGap ? takeUint(reader) : this.struct(info);
        if (isGap || clock <= known) continue;
        this.newStructs++;
        this.newEncodedBytes += reader.offset - offset;
        this.newContentBytes += this.contentBytes - contentBytes;
      }
    }
    for (let clients = takeCount(reader); clients > 0 && this.decodedBytes <= maxBytes; clients--) {
      this.client();
      const ranges = takeCount(reader);
      this.structureBytes += ranges * RANGE_BYTES;
      for (let left = 2 * ranges; left > 0; left--) takeUint(reader);
    }
  }

  private client(): number {
    const id = takeUint(this.reader);
    const { size } = this.clients;
    if (this.clients.add(id).size > size && this.store.knownLog(id) === undefined) this.newClients++;
    return id;
  }

  private id(): void {
    this.client();
    takeUint(this.reader);
  }

  /** Weighs one struct, and returns the number of its clocks. */
  private struct(info: number): number {
    const { reader } = this;
    const kind = info & 0x1f;
    this.structureBytes += ITEM_BYTES;
    if (kind === GC) return takeUint(reader);
    if ((info & 0x80) !== 0) this.id();
    if ((info & 0x40) !== 0) this.id();
    if ((info & 0xc0) === 0) {
      // An item without neighbours names its parent, and may be the first one of a list.
      this.structureBytes += LIST_BYTES;
      if (takeUint(reader) === 1) takeBytes(reader);
      else this.id();
      if ((info & 0x20) !== 0) this.structureBytes += takeBytes(reader).length * CHARACTER_BYTES;
    }
    return kind === TOMBSTONE ? takeUint(reader) : this.content(kind);
  }

  private content(kind: number): number {
    const { reader } = this;
    if (kind === STRING) {
      const units = unitsIn(takeBytes(reader));
      this.contentBytes += units * CHARACTER_BYTES;
      return units;
    }
    if (kind === ANY || kind === JSONS) {
      const count = takeCount(reader);
      for (let left = count; left > 0; left--) {
        if (kind === ANY) this.any(0);
        else this.json();
      }
      return count;
    }
    if (kind === FORMAT || kind === SUBDOCUMENT) this.text(VALUE_BYTES);
    if (kind === FORMAT || kind === EMBED) this.json();
    else if (kind === SUBDOCUMENT) this.any(0);
    else if (kind === BINARY) this.contentBytes += VALUE_BYTES + BINARY_BYTES + takeBytes(reader).length;
    else if (kind !== TYPE) throw new MalformedInput("unknown content");
    else if ([3, 5].includes(takeUint(reader))) this.text(0);
    return 1;
  }

  private text(baseBytes: number): void {
    this.contentBytes += baseBytes + unitsIn(takeBytes(this.reader)) * CHARACTER_BYTES;
  }

  /** Weighs a value in lib0's "any" encoding, whose tags `wire/any.ts` explains. */
  private any(depth: number): void {
    if (depth > MAX_DEPTH) throw new MalformedInput("values nested too deeply");
    const { reader } = this;
    const tag = reader.byte();
    this.contentBytes += VALUE_BYTES;
    if (tag === 116) this.contentBytes += BINARY_BYTES + takeBytes(reader).length;
    else if (tag === 117 || tag === 118) {
      this.contentBytes += tag === 117 ? ARRAY_BYTES : OBJECT_BYTES;
      for (let left = takeCount(reader); left > 0; left--) {
        if (tag === 118) this.text(KEY_BYTES);
        this.any(depth + 1);
      }
    } else if (tag === 119) this.text(0);
    else if (tag === 122 || tag === 123) reader.take(8);
    else if (tag === 124) reader.take(4);
    else if (tag === 125) takeInt(reader);
  }

  /** Weighs a value that is encoded as JSON text, by the punctuation outside its strings. */
  private json(): void {
    const text = takeBytes(this.reader);
    let bytes = VALUE_BYTES + text.length * CHARACTER_BYTES;
    let isInString = false;
    for (let at = 0; at < text.length; at++) {
      const character = String.fromCharCode(text[at]!);
      if (character === '"') isInString = !isInString;
      else if (isInString) at += character === "\\" ? 1 : 0;
      else if (character === ",") bytes += VALUE_BYTES;
      else if (character === ":") bytes += KEY_BYTES;
      else if (character === "{") bytes += VALUE_BYTES + OBJECT_BYTES;
      else if (character === "[") bytes += VALUE_BYTES + ARRAY_BYTES;
    }
    this.contentBytes += bytes;
  }
}

/** Returns the number of UTF-16 units in UTF-8 text. */
function unitsIn(text: Uint8Array): number {
  let units = 0;
  for (let at = 0; at < text.length; at++) {
    const byte = text[at]!;
    if ((byte & 0xc0) !== 0x80) units += byte >= 0xf0 ? 2 : 1;
  }
  return units;
}

/**
 * The content of items, and its wire format. One column of the store holds content of all kinds. The kind in an item's
 * flags determines the content's TypeScript type, which is why the casts in this package are safe.
 */

import { type Reader, type Writer } from "@quorate/kernel";

import { copyOfBytes, copyValue, takeAny, type Value, writeAny } from "../wire/any.ts";
import { Branch } from "./branch.ts";
import { DocumentError } from "./errors.ts";
import { halves, takeBytes, takeCount, takeText, takeUint, writeBytes, writeText, writeUint } from "../wire/wire.ts";
import { DELETED, UNCOUNTED, type Mark } from "./items.ts";

/**
 * The kinds of struct, numbered as on the wire. A struct is Yjs's name for an entry of an update: an item, a
 * garbage-collected range (`GC`) or a gap (`SKIP`).
 */
export const GC = 0;
export const TOMBSTONE = 1;
export const JSONS = 2;
export const BINARY = 3;
export const STRING = 4;
export const EMBED = 5;
export const FORMAT = 6;
export const TYPE = 7;
export const ANY = 8;
export const SUBDOCUMENT = 9;
export const SKIP = 10;

/**
 * A reference to another document, by its id. The caller opens and synchronizes it. Insert a new instance into a map or
 * an array to create one.
 */
export class Subdocument {
  readonly guid: string;
  /** The subdocument's options, as in Yjs: `autoLoad`, `meta`, and `gc` (present only if false). */
  readonly options: Value;

  /** @throws DocumentError `unsupported-value`. */
  constructor(guid: string, options: Value = {}) {
    this.guid = guid.toWellFormed();
    this.options = copyValue(options);
  }
}

export type Content = null | string | Value[] | { readonly embed: Value } | Mark | Subdocument | Uint8Array | Branch;

export function flagsOf(kind: number): number {
  if (kind === FORMAT) return FORMAT | UNCOUNTED;
  return kind === TOMBSTONE || kind === GC ? kind | UNCOUNTED | DELETED : kind;
}

/** Number of clocks that `content` takes. */
export function lengthOf(kind: number, content: Content): number {
  return kind === STRING || kind === ANY || kind === JSONS ? (content as string | Value[]).length : 1;
}

/**
 * Returns the content from unit `offset` on. For text that may be cut inside a surrogate pair, use {@link splitText}.
 */
export function tailOf(kind: number, content: Content, offset: number): Content {
  if (content === null) return null;
  return kind === STRING || kind === ANY || kind === JSONS ? (content as string | Value[]).slice(offset) : content;
}

/** Returns the content before unit `offset`. */
export function headOf(kind: number, content: Content, offset: number): Content {
  if (content === null) return null;
  return kind === STRING || kind === ANY || kind === JSONS ? (content as string | Value[]).slice(0, offset) : content;
}

/**
 * Splits text for a remote operation. Local operations never split a surrogate pair. If a remote one does, both
 * halves become U+FFFD, as in Yjs, so all replicas converge.
 */
export function splitText(text: string, at: number): readonly [string, string] {
  if (!halves(text, at)) return [text.slice(0, at), text.slice(at)];
  return [`${text.slice(0, at - 1)}\ufffd`, `\ufffd${text.slice(at + 1)}`];
}

/** Appends the second content to the first. The caller has checked that the kind allows it. */
export function joined(kind: number, left: Content, right: Content): Content {
  if (kind === STRING) return (left as string) + (right as string);
  if (kind === ANY || kind === JSONS) {
    for (const value of right as Value[]) (left as Value[]).push(value);
  }
  return left;
}

export function isDivisible(kind: number): boolean {
  return kind === STRING || kind === ANY || kind === JSONS || kind === TOMBSTONE || kind === GC;
}

/** Writes the content of an item of `length` units from unit `offset` on. */
export function writeContent(writer: Writer, kind: number, content: Content, length: number, offset: number): void {
  switch (kind) {
    case STRING:
      return writeText(writer, content as string, offset);
    case TOMBSTONE:
      return writeUint(writer, length - offset);
    case ANY:
    case JSONS: {
      const values = content as Value[];
      writeUint(writer, values.length - offset);
      for (let i = offset; i < values.length; i++) {
        if (kind === ANY) writeAny(writer, values[i]);
        else writeText(writer, values[i] === undefined ? "undefined" : toJson(values[i]));
      }
      return;
    }
    case BINARY:
      return writeBytes(writer, content as Uint8Array);
    case EMBED:
      return writeText(writer, toJson((content as { readonly embed: Value }).embed));
    case FORMAT:
      writeText(writer, (content as Mark).key);
      return writeText(writer, toJson((content as Mark).value));
    case TYPE: {
      const { kind: type, name } = content as Branch;
      writeUint(writer, type);
      if (type === 3 || type === 5) writeText(writer, name);
      return;
    }
    default:
      writeText(writer, (content as Subdocument).guid);
      return writeAny(writer, (content as Subdocument).options);
  }
}

/** Reads the content of a struct. A tombstone has only a length, which the caller reads. */
export function takeContent(reader: Reader, kind: number): Content {
  switch (kind) {
    case STRING:
      return takeText(reader);
    case ANY: {
      const values: Value[] = [];
      for (let left = takeCount(reader); left > 0; left--) values.push(takeAny(reader));
      return values;
    }
    case JSONS: {
      const values: Value[] = [];
      for (let left = takeCount(reader); left > 0; left--) {
        const text = takeText(reader);
        values.push(text === "undefined" ? undefined : fromJson(text));
      }
      return values;
    }
    case BINARY:
      return copyOfBytes(takeBytes(reader));
    case EMBED:
      return { embed: fromJson(takeText(reader)) };
    case FORMAT: {
      const key = takeText(reader);
      return { key, value: fromJson(takeText(reader)) };
    }
    case TYPE: {
      const type = takeUint(reader);
      if (type > 6) throw new DocumentError("malformed", `unknown shared type ${type}`);
      return new Branch(type, type === 3 || type === 5 ? takeText(reader) : "");
    }
    case SUBDOCUMENT: {
      const guid = takeText(reader);
      return new Subdocument(guid, takeAny(reader));
    }
    default:
      throw new DocumentError("malformed", `unknown content ${kind}`);
  }
}

/** Returns a copy of the content that undo or redo can insert as a new item. A shared type is copied empty. */
export function copyOf(kind: number, content: Content): Content {
  if (kind === ANY || kind === JSONS) return (content as Value[]).slice();
  if (kind === TYPE) return new Branch((content as Branch).kind, (content as Branch).name);
  return content;
}

/** Returns the value that the user sees for the unit at `offset`: a character, a plain value or a shared type. */
export function valueAt(kind: number, content: Content, offset: number): Value | Branch | Subdocument {
  switch (kind) {
    case STRING:
      return (content as string).charAt(offset);
    case ANY:
    case JSONS:
      return (content as Value[])[offset];
    case EMBED:
      return (content as { readonly embed: Value }).embed;
    case BINARY:
    case TYPE:
    case SUBDOCUMENT:
      return content as Uint8Array | Branch | Subdocument;
    default:
      return undefined;
  }
}

/**
 * Serializes an embed or a format mark's value. Both are valid JSON, because they were checked by {@link jsonValue} or
 * decoded from JSON.
 */
function toJson(value: Value): string {
  return JSON.stringify(value);
}

const MAX_JSON_DEPTH = 100;

function fromJson(text: string): Value {
  try {
    return bounded(JSON.parse(text) as Value, 0);
  } catch (error) {
    if (error instanceof DocumentError) throw error;
    throw new DocumentError("malformed", "an embedded value is not JSON");
  }
}

function bounded(value: Value, depth: number): Value {
  if (depth > MAX_JSON_DEPTH) throw new DocumentError("too-large", "values nested too deeply");
  if (typeof value === "object" && value !== null) {
    for (const item of Object.values(value)) bounded(item, depth + 1);
  }
  return value;
}

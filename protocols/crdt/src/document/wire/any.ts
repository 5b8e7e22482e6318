/**
 * Plain values inside a document, in lib0's "any" encoding: a tag byte, then the value.
 *
 * Values are nested at most {@link MAX_DEPTH} deep, so that decoding cannot overflow the stack.
 */

import { type Reader, type Writer } from "@quorate/kernel";

import { DocumentError } from "../core/errors.ts";
import { takeBytes, takeCount, takeInt, takeText, writeBytes, writeInt, writeText, writeUint } from "./wire.ts";

/**
 * Values that a document can contain besides shared types. Objects are plain; values must not be modified in place.
 */
export type Value =
  | undefined
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly Value[]
  | { readonly [key: string]: Value };

export const MAX_DEPTH = 100;
const MAX_INT = 0x7fff_ffff;
const scratch = new DataView(new ArrayBuffer(8));

export function writeAny(writer: Writer, value: Value): void {
  switch (typeof value) {
    case "string":
      writer.byte(119);
      return writeText(writer, value);
    case "number":
      return writeNumber(writer, value);
    case "bigint":
      writer.byte(122);
      scratch.setBigInt64(0, value);
      return scratchBytes(writer, 8);
    case "boolean":
      return writer.byte(value ? 120 : 121);
    case "object":
      return writeObject(writer, value);
    default:
      return writer.byte(127);
  }
}

function writeNumber(writer: Writer, value: number): void {
  if (Number.isInteger(value) && Math.abs(value) <= MAX_INT) {
    writer.byte(125);
    return writeInt(writer, value);
  }
  const single = Math.fround(value) === value;
  writer.byte(single ? 124 : 123);
  if (single) scratch.setFloat32(0, value);
  else scratch.setFloat64(0, value);
  scratchBytes(writer, single ? 4 : 8);
}

function scratchBytes(writer: Writer, length: number): void {
  for (let i = 0; i < length; i++) writer.byte(scratch.getUint8(i));
}

function writeObject(writer: Writer, value: Value & (object | null)): void {
  if (value === null) return writer.byte(126);
  if (value instanceof Uint8Array) {
    writer.byte(116);
    return writeBytes(writer, value);
  }
  if (Array.isArray(value)) {
    writer.byte(117);
    writeUint(writer, value.length);
    for (const item of value as readonly Value[]) writeAny(writer, item);
    return;
  }
  const record = value as { readonly [key: string]: Value };
  const keys = Object.keys(record);
  writer.byte(118);
  writeUint(writer, keys.length);
  for (const key of keys) {
    writeText(writer, key);
    writeAny(writer, record[key]);
  }
}

/**
 * Reads one value in lib0's "any" encoding.
 * @throws DocumentError for an unknown tag or too deep nesting.
 */
export function takeAny(reader: Reader, depth = 0): Value {
  if (depth > MAX_DEPTH) throw new DocumentError("too-large", "values nested too deeply");
  const tag = reader.byte();
  switch (tag) {
    case 116:
      return copyOfBytes(takeBytes(reader));
    case 117: {
      const items: Value[] = [];
      for (let left = takeCount(reader); left > 0; left--) items.push(takeAny(reader, depth + 1));
      return items;
    }
    case 118: {
      const record: { [key: string]: Value } = {};
      for (let left = takeCount(reader); left > 0; left--) {
        const key = takeText(reader);
        setOwn(record, key, takeAny(reader, depth + 1));
      }
      return record;
    }
    case 119:
      return takeText(reader);
    case 120:
      return true;
    case 121:
      return false;
    case 122:
      return takeScratch(reader, 8).getBigInt64(0);
    case 123:
      return takeScratch(reader, 8).getFloat64(0);
    case 124:
      return takeScratch(reader, 4).getFloat32(0);
    case 125:
      return takeInt(reader);
    case 126:
      return null;
    case 127:
      return undefined;
    default:
      throw new DocumentError("malformed", `unknown value tag ${tag}`);
  }
}

function takeScratch(reader: Reader, length: number): DataView {
  const bytes = reader.take(length);
  for (let i = 0; i < length; i++) scratch.setUint8(i, bytes[i]!);
  return scratch;
}

/** Sets an own property even if the key is `__proto__`. */
export function setOwn<T>(record: { [key: string]: T }, key: string, value: T): void {
  if (key !== "__proto__") record[key] = value;
  else {
    const own = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(record, key, own);
  }
}

/** Copies bytes. It does not use `slice`, because on a Node `Buffer` that returns a view of the same memory. */
export function copyOfBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/**
 * Copies a caller's value, so that the document is not affected if the caller changes it later. Unpaired surrogates are
 * replaced, so that the copy equals what other replicas decode.
 * @throws DocumentError `unsupported-value` for functions, symbols, class instances and cycles.
 */
export function copyValue(value: unknown, depth = 0): Value {
  if (depth > MAX_DEPTH) throw new DocumentError("unsupported-value", "nested too deeply");
  switch (typeof value) {
    case "undefined":
    case "boolean":
    case "number":
      return value;
    case "string":
      return value.toWellFormed();
    case "bigint":
      if (BigInt.asIntN(64, value) === value) return value;
      throw new DocumentError("unsupported-value", "a bigint of more than 64 bits");
    case "object":
      break;
    default:
      throw new DocumentError("unsupported-value", `a ${typeof value} is not a plain value`);
  }
  if (value === null) return null;
  if (value instanceof Uint8Array) return copyOfBytes(value);
  if (Array.isArray(value)) return value.map((item) => copyValue(item, depth + 1));
  const proto: unknown = Object.getPrototypeOf(value);
  if (proto !== null && Object.getPrototypeOf(proto) !== null) {
    throw new DocumentError(
      "unsupported-value",
      "only plain objects can be stored; for a shared type, insert a draft, such as its copy()",
    );
  }
  const copy: { [key: string]: Value } = {};
  for (const [key, item] of Object.entries(value)) {
    setOwn(copy, key.toWellFormed(), copyValue(item, depth + 1));
  }
  return copy;
}

/**
 * A copy of a value that is encoded as JSON: embeds, and values of attributes.
 *
 * @throws DocumentError `unsupported-value` for values that JSON cannot represent: they would reach other replicas as
 * other values.
 */
export function jsonValue(value: unknown): Value {
  return asJson(copyValue(value));
}

function asJson(value: Value): Value {
  switch (typeof value) {
    case "string":
    case "boolean":
      return value;
    case "number":
      // JSON has no negative zero.
      if (Number.isFinite(value)) return value === 0 ? 0 : value;
      break;
    case "object": {
      if (value === null) return null;
      if (value instanceof Uint8Array) break;
      if (Array.isArray(value)) return (value as readonly Value[]).map((item) => asJson(item));
      const json: { [key: string]: Value } = {};
      for (const [key, item] of Object.entries(value)) {
        if (item !== undefined) setOwn(json, key, asJson(item));
      }
      return json;
    }
    default:
      break;
  }
  const name = value instanceof Uint8Array ? "bytes" : String(value);
  throw new DocumentError("unsupported-value", `an embed or attribute must be a JSON value, not ${name}`);
}

/** Deep equality of JSON values. */
export function sameValue(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const [left, right] = [Object.entries(a), Object.entries(b)];
  if (Array.isArray(a) !== Array.isArray(b) || left.length !== right.length) return false;
  const other = b as { readonly [key: string]: unknown };
  return left.every(([key, value]) => Object.hasOwn(b, key) && sameValue(value, other[key]));
}

/** Plain values in registers and sets: their encodings and keys. */

import { bool, type Codec, int, MalformedInput, shownValue, text, uint, type Json } from "@quorate/kernel";

export type { Json } from "@quorate/kernel";

/** A kind of plain value that a register can hold, such as strings or numbers. */
export interface Scalar<T> {
  /** Part of the schema's name. */
  readonly name: string;
  readonly codec: Codec<T>;
  /**
   * Returns the value in the form in which other replicas will decode it, and frozen.
   * @throws TypeError or RangeError for a value that could not be saved and loaded again.
   */
  normal(value: T): T;
}

/**
 * A kind of plain value that can be an element of a set. Each value has a string key, and equal values have equal keys.
 */
export interface Keyed<T> extends Scalar<T> {
  toKey(value: T): string;
  /** Turns a key back into its value, or returns `undefined` if the key is invalid. */
  fromKey(key: string): T | undefined;
}

const scratch = new DataView(new ArrayBuffer(8));

/** Encodes a number as a big-endian 64-bit float. */
const float: Codec<number> = {
  write(writer, value) {
    scratch.setFloat64(0, value);
    for (let i = 0; i < 8; i++) writer.byte(scratch.getUint8(i));
  },
  read(reader) {
    const bytes = reader.take(8);
    for (const [i, byte] of bytes.entries()) scratch.setUint8(i, byte);
    return scratch.getFloat64(0);
  },
};

/** Encodes a number. Integers with a magnitude below 2^51 have a short form, and all other numbers take nine bytes. */
const numberCodec: Codec<number> = {
  write(writer, value) {
    const short = Number.isInteger(value) && Math.abs(value) < 2 ** 51 && !Object.is(value, -0);
    bool.write(writer, short);
    (short ? int : float).write(writer, value);
  },
  read: (reader) => (bool.read(reader) ? int : float).read(reader),
};

/** Maximum depth of values. */
export const MAX_NESTING = 64;

const TAGS = { null: 0, false: 1, true: 2, number: 3, string: 4, array: 5, object: 6 } as const;

const jsonCodec: Codec<Json> = {
  write(writer, value) {
    if (value === null) writer.byte(TAGS.null);
    else if (typeof value === "boolean") writer.byte(value ? TAGS.true : TAGS.false);
    else if (typeof value === "number") {
      writer.byte(TAGS.number);
      numberCodec.write(writer, value);
    } else if (typeof value === "string") {
      writer.byte(TAGS.string);
      text.write(writer, value);
    } else if (isArray(value)) {
      writer.byte(TAGS.array);
      uint.write(writer, value.length);
      for (const one of value) jsonCodec.write(writer, one);
    } else {
      writer.byte(TAGS.object);
      const keys = Object.keys(value).toSorted();
      uint.write(writer, keys.length);
      for (const key of keys) {
        text.write(writer, key);
        jsonCodec.write(writer, value[key]!);
      }
    }
  },
  read: (reader) => readJson(reader, MAX_NESTING),
};

function readJson(reader: Parameters<typeof jsonCodec.read>[0], depth: number): Json {
  if (depth === 0) throw new MalformedInput("value nested too deeply");
  const tag = reader.byte();
  switch (tag) {
    case TAGS.null:
      return null;
    case TAGS.false:
      return false;
    case TAGS.true:
      return true;
    case TAGS.number:
      return numberCodec.read(reader);
    case TAGS.string:
      return text.read(reader);
    case TAGS.array: {
      const values: Json[] = [];
      for (let left = readLength(reader); left > 0; left--) values.push(readJson(reader, depth - 1));
      return Object.freeze(values);
    }
    case TAGS.object: {
      const entries: [string, Json][] = [];
      for (let left = readLength(reader); left > 0; left--) {
        entries.push([text.read(reader), readJson(reader, depth - 1)]);
      }
      return Object.freeze(Object.fromEntries(entries));
    }
    default:
      throw new MalformedInput("unknown kind of value");
  }
}

function readLength(reader: Parameters<typeof jsonCodec.read>[0]): number {
  const length = uint.read(reader);
  if (length > reader.left) throw new MalformedInput("value longer than the input");
  return length;
}

export function isArray(value: Json): value is readonly Json[] {
  return Array.isArray(value);
}

/**
 * Replaces unpaired surrogates by U+FFFD. They cannot be encoded, so this keeps the local value equal to what other
 * replicas decode.
 */
export function wellFormed(value: string): string {
  return checked("string", value).toWellFormed();
}

/** @throws TypeError unless an actor's name can be saved and loaded again. */
export function checkActor(actor: string): void {
  if (typeof actor === "string" && actor !== "" && wellFormed(actor) === actor) return;
  throw new TypeError(`actor is ${shownValue(actor)}, but must be a non-empty string without unpaired surrogates`);
}

/**
 * Checks a whole value, and returns a frozen copy. Like `JSON.stringify`, it omits properties that are `undefined`.
 * @param depth - How many levels the value may have. A plain value has one.
 * @throws TypeError if a part of the value is not JSON, and RangeError if it has too many levels or a cycle.
 */
export function normalJson(value: Json, depth: number = MAX_NESTING): Json {
  if (depth <= 0) throw new RangeError(`JSON nests at most ${MAX_NESTING} deep`);
  if (typeof value === "string") return wellFormed(value);
  if (value === null || typeof value === "number" || typeof value === "boolean") return value;
  if (typeof value !== "object") throw new TypeError(`${shownValue(value)} is not a JSON value`);
  // Unlike `map`, `Array.from` also visits the holes of an array.
  if (isArray(value)) return Object.freeze(Array.from(value, (element) => normalJson(element, depth - 1)));
  // A Date, Map or Set does not keep its content in properties, so it would be stored as an empty object.
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (kind !== "Object") throw new TypeError(`an object of type ${kind} is not a JSON value; convert it first`);
  const entries = Object.entries<Json | undefined>(value)
    .filter(([, entry]) => entry !== undefined)
    .map(([key, entry]) => [wellFormed(key), normalJson(entry!, depth - 1)]);
  return Object.freeze(Object.fromEntries(entries) as { readonly [key: string]: Json });
}

/** @throws RangeError unless `index` is an integer from 0 to `last`. */
export function checkIndex(index: number, last: number): void {
  if (Number.isInteger(index) && index >= 0 && index <= last) return;
  throw new RangeError(`the index is out of range: ${shownValue(index)} is not an integer from 0 to ${last}`);
}

/** Returns a value after checking its type, because a caller without types may pass anything. */
function checked<T>(type: "string" | "number" | "boolean", value: T): T {
  if (typeof value !== type) throw new TypeError(`the value is ${shownValue(value)}, but must be a ${type}`);
  return value;
}

export const string: Keyed<string> = Object.freeze({
  name: "string",
  codec: text,
  normal: wellFormed,
  toKey: wellFormed,
  fromKey: (key: string) => key,
});

export const number: Keyed<number> = Object.freeze({
  name: "number",
  codec: numberCodec,
  normal: (value: number) => checked("number", value),
  toKey: (value: number) => String(checked("number", value)),
  fromKey(key: string) {
    const value = Number(key);
    return String(value) === key ? value : undefined;
  },
});

export const boolean: Scalar<boolean> = Object.freeze({
  name: "boolean",
  codec: bool,
  normal: (value: boolean) => checked("boolean", value),
});

export const json: Scalar<Json> = Object.freeze({ name: "json", codec: jsonCodec, normal: normalJson });

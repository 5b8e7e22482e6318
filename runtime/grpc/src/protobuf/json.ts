/**
 * Messages as JSON, after the JSON mapping of proto3: 64-bit integers are strings, bytes are base64, enums are names, and
 * default values are omitted. Input may use the names of the .proto file or lowerCamelCase, and numbers instead of
 * strings and names; unknown members are ignored.
 */

import { ProtobufError } from "./error.ts";
import type { Field, MessageCodec } from "./fields.ts";

/** Supplies the names that the .proto files define but our message descriptions do not contain. */
export interface JsonNames {
  /** The name of a field in the .proto file. */
  nameOf(message: string, field: string): string;
  /** The names of an enum's values, indexed by number, or undefined if the field is not an enum. */
  enumOf(message: string, field: string): readonly string[] | undefined;
}

type Json = Readonly<Record<string, unknown>>;

const MAX_DEPTH = 100;
/**
 * Matches an escape, a quotation mark or a number. We do not match whole strings, because such a pattern would overflow
 * the stack on a string with many escapes.
 */
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g;

export function toJson<T extends object>(codec: MessageCodec<T>, value: T, names: JsonNames): Json {
  return write(codec as unknown as MessageCodec<object>, value, names);
}

function write(codec: MessageCodec<object>, value: object, names: JsonNames): Json {
  const json: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(codec.fields)) {
    const content = (value as Json)[name];
    if (field.shape === "oneof") {
      if (content === undefined) continue;
      const { type, value: member } = content as { readonly type: string; readonly value: unknown };
      json[names.nameOf(codec.name, type)] = one(codec, type, field.members![type]!, member, names);
    } else if (field.shape === "repeated" || field.shape === "repeatedNested") {
      const list = content as readonly unknown[];
      if (list.length === 0) continue;
      json[names.nameOf(codec.name, name)] = list.map((each) => one(codec, name, field, each, names));
    } else if (!isDefault(content)) {
      json[names.nameOf(codec.name, name)] = one(codec, name, field, content, names);
    }
  }
  return json;
}

function isDefault(value: unknown): boolean {
  if (value instanceof Uint8Array) return value.length === 0;
  return value === undefined || value === 0 || value === "" || value === false;
}

function one(
  codec: MessageCodec<object>,
  name: string,
  field: Field<unknown>,
  value: unknown,
  names: JsonNames,
): unknown {
  if (field.codec !== undefined) return write(codecOf(field), value as object, names);
  switch (field.scalar) {
    case "bytes":
      return Buffer.from(value as Uint8Array).toString("base64");
    case "int64":
    case "uint64":
      return String(value);
    case "id64":
      return BigInt(`0x${value === "" ? "0" : (value as string)}`).toString();
    case "int32":
      return names.enumOf(codec.name, name)?.[value as number] ?? value;
    default:
      return value;
  }
}

/**
 * Like `JSON.parse`, but integers of 16 digits or more become strings, because `JSON.parse` may round them. This is
 * needed for clients that write 64-bit ids as numbers.
 * @throws SyntaxError if the text is not valid JSON.
 */
export function parseJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  let isInString = false;
  const exact = text.replaceAll(TOKEN, (token) => {
    if (token === '"') isInString = !isInString;
    return !isInString && /^-?[1-9]\d{15,}$/.test(token) ? `"${token}"` : token;
  });
  return JSON.parse(exact);
}

/**
 * Converts parsed JSON to a message.
 * @throws ProtobufError if a value has the wrong type.
 */
export function fromJson<T>(codec: MessageCodec<T>, json: unknown, names: JsonNames): T {
  return read(codec as unknown as MessageCodec<object>, json, names, MAX_DEPTH) as T;
}

function read(codec: MessageCodec<object>, json: unknown, names: JsonNames, depth: number): object {
  if (typeof json !== "object" || json === null || Array.isArray(json)) {
    throw malformed(codec.name, "is not an object");
  }
  if (depth === 0) throw new ProtobufError("too deep", codec.name);
  const given = new Map(Object.entries(json).filter(([, value]) => value !== null));
  const message: Record<string, unknown> = {};
  const take = (name: string, field: Field<unknown>): unknown => {
    const value = given.get(names.nameOf(codec.name, name)) ?? given.get(name);
    if (value === undefined) return undefined;
    const each = (item: unknown): unknown => valueOf(codec, name, field, item, names, depth);
    if (field.shape !== "repeated" && field.shape !== "repeatedNested") return each(value);
    if (!Array.isArray(value)) throw malformed(`${codec.name}.${name}`, "is not a list");
    return value.map(each);
  };
  for (const [name, field] of Object.entries(codec.fields)) {
    if (field.shape !== "oneof") {
      const value = take(name, field);
      if (value !== undefined) message[name] = value;
      continue;
    }
    for (const [type, member] of Object.entries(field.members!)) {
      const value = take(type, member);
      if (value !== undefined) message[name] = { type, value };
    }
  }
  return codec.create(message);
}

function valueOf(
  codec: MessageCodec<object>,
  name: string,
  field: Field<unknown>,
  value: unknown,
  names: JsonNames,
  depth: number,
): unknown {
  const place = `${codec.name}.${name}`;
  if (field.codec !== undefined) return read(codecOf(field), value, names, depth - 1);
  switch (field.scalar) {
    case "bytes":
      if (typeof value !== "string") throw malformed(place, "is not a string in base64");
      return Buffer.from(value, "base64");
    case "string":
      if (typeof value !== "string") throw malformed(place, "is not a string");
      return value;
    case "bool":
      if (typeof value !== "boolean") throw malformed(place, "is not a boolean");
      return value;
    case "id64":
      return identifier(place, value);
    default: {
      const values = names.enumOf(codec.name, name);
      const named = typeof value === "string" ? (values?.indexOf(value) ?? -1) : -1;
      return named >= 0 ? named : integer(place, value);
    }
  }
}

function integer(place: string, value: unknown): number {
  const isText = typeof value === "string" && /^-?\d+$/.test(value);
  const number = isText ? Number(value) : value;
  if (typeof number !== "number" || !Number.isInteger(number)) {
    throw malformed(place, "is not an integer");
  }
  return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, number));
}

/** Converts a 64-bit id from decimal to hexadecimal, with "" for zero. */
function identifier(place: string, value: unknown): string {
  const isText = typeof value === "string" && /^-?\d{1,20}$/.test(value);
  if (!isText && !Number.isSafeInteger(value)) throw malformed(place, "is not an integer");
  const bits = BigInt.asUintN(64, BigInt(value as string | number));
  return bits === 0n ? "" : bits.toString(16);
}

/** Returns the codec of a field that holds nested messages. */
export function codecOf({ codec }: Field<unknown>): MessageCodec<object> {
  return (typeof codec === "function" ? (codec as () => object)() : codec) as MessageCodec<object>;
}

function malformed(place: string, fault: string): ProtobufError {
  return new ProtobufError("malformed JSON", `${place} ${fault}`);
}

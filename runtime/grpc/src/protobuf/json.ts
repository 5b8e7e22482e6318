/**
 * Converts between encoded messages and the JSON mapping of proto3: 64-bit integers are strings, bytes are base64,
 * enums are names, and default values are omitted.
 */

import {
  type DescMessage,
  fromJson,
  type JsonObject,
  type JsonValue,
  ScalarType,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";

import { decode, ProtobufError } from "./decode.ts";

/** The library rejects messages that are nested 100 deep. In JSON, each of them may also be inside a list. */
const MAX_DEPTH = 200;
/**
 * Matches an escape, a quotation mark or a number. We do not match whole strings, because such a pattern would overflow
 * the stack on a string with many escapes.
 */
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g;

/**
 * Converts an encoded message to JSON. Fields have their names from the .proto file, as in etcd's JSON gateway.
 * @throws ProtobufError if the bytes are not a valid message.
 */
export function jsonOfBinary(schema: DescMessage, bytes: Uint8Array): JsonObject {
  // The cast is safe because only Google's well-known types become something else than an object.
  return toJson(schema, decode(schema, bytes), { useProtoFieldName: true }) as JsonObject;
}

/**
 * Encodes a message that is given as parsed JSON. Fields may have their names from the .proto file or in
 * lowerCamelCase, and numbers may stand for strings and names. Unknown members are ignored.
 * @throws ProtobufError if a value has the wrong type, or is not a name of its enum.
 */
export function binaryOfJson(schema: DescMessage, json: unknown): Buffer {
  try {
    return Buffer.from(toBinary(schema, fromJson(schema, knownIn(schema, json, MAX_DEPTH) as JsonValue)));
  } catch (error) {
    throw new ProtobufError(error);
  }
}

/**
 * Removes the members that the schema does not have. The library's own option for this also ignores unknown names of
 * enums, so that a mistyped target of a comparison would compare something else. It also removes the members that are
 * null, which some clients send for the unused members of a oneof, and which the library would count as set.
 * @throws Error if bytes contain a space. The library skips spaces in base64, so it would store a plain text as
 *   garbage.
 */
function knownIn(schema: DescMessage | undefined, json: unknown, depth: number): unknown {
  if (schema === undefined || typeof json !== "object" || json === null || depth === 0) return json;
  if (Array.isArray(json)) return json.map((item) => knownIn(schema, item, depth - 1));
  const known = Object.entries(json).flatMap(([key, value]) => {
    const field = schema.fields.find(({ name, jsonName }) => key === name || key === jsonName);
    if (field === undefined || value === null) return [];
    const isText = field.scalar === ScalarType.BYTES && typeof value === "string" && value.includes(" ");
    if (isText) throw new Error(`the value of ${key} is not base64`);
    return [[key, knownIn(field.message, value, depth - 1)]];
  });
  return Object.fromEntries(known);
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

/**
 * Converts between encoded messages and the JSON mapping of proto3: 64-bit integers are strings, bytes are base64, enums
 * are names, and default values are omitted.
 */

import { type DescMessage, fromJson, type JsonObject, type JsonValue, toBinary, toJson } from "@bufbuild/protobuf";

import { decode, ProtobufError } from "./decode.ts";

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
 * Encodes a message that is given as parsed JSON. Fields may have their names from the .proto file or in lowerCamelCase,
 * and numbers may stand for strings and names. Unknown members are ignored.
 * @throws ProtobufError if a value has the wrong type.
 */
export function binaryOfJson(schema: DescMessage, json: unknown): Buffer {
  try {
    return Buffer.from(toBinary(schema, fromJson(schema, json as JsonValue, { ignoreUnknownFields: true })));
  } catch (error) {
    throw new ProtobufError(error);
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

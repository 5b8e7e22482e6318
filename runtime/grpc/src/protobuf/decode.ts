/** Decodes Protocol Buffers with `@bufbuild/protobuf`, and tells malformed input apart from other errors. */

import { type DescMessage, fromBinary, type MessageShape } from "@bufbuild/protobuf";
import { messageOf } from "@quorate/kernel";

/** The bytes, or the JSON, are not a valid message. If a handler throws this, the server ends only that call. */
export class ProtobufError extends Error {
  constructor(cause: unknown) {
    super(messageOf(cause), { cause });
    this.name = "ProtobufError";
  }
}

/**
 * Decodes a message. Its fields of bytes are views of `bytes`, not copies. Unknown fields are dropped.
 * @throws ProtobufError if the bytes are not a valid message.
 */
export function decode<S extends DescMessage>(schema: S, bytes: Uint8Array): MessageShape<S> {
  try {
    return fromBinary(schema, bytes, { readUnknownFields: false });
  } catch (error) {
    throw new ProtobufError(error);
  }
}

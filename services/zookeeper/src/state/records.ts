/** Encoding of nodes, for images and for the import of a tree through the log. */

import { type Codec, int, list, option, struct, text, uint, union } from "@quorate/kernel";

import { binaryAt, writeBinary } from "../wire/strings.ts";
import type { AclEntry } from "./acl.ts";
import type { FullRecord, Lifetime } from "./data-tree.ts";

const lifetime: Codec<Lifetime> = union<Lifetime>({
  ephemeral: [0, { session: uint }],
  container: [1, {}],
  ttl: [2, { ttlMs: uint }],
});

/** Bytes that are stored as a string with one character per byte. */
export const binary: Codec<string> = {
  write(writer, value) {
    uint.write(writer, value.length);
    writer.reserve(value.length);
    writer.length += writeBinary(writer.bytes, value, writer.length);
  },
  read(reader) {
    const length = uint.read(reader);
    const start = reader.offset;
    reader.take(length);
    return binaryAt(reader.bytes, start, start + length);
  },
};

export const recordCodec: Codec<FullRecord> = struct<FullRecord>({
  path: text,
  data: option(binary),
  longs: list(uint),
  ints: list(int),
  acl: list(struct<AclEntry>({ permissions: uint, scheme: text, id: text })),
  lifetime: option(lifetime),
});

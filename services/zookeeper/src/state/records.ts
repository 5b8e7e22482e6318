/** Encodes nodes for snapshots, and for importing a tree through the log. */

import {
  type Codec,
  int,
  list,
  MalformedInput,
  option,
  struct,
  text,
  uint,
  union,
} from "@quorate/kernel";

import { binaryAt, writeBinary } from "../wire/strings.ts";
import type { AclEntry } from "./acl.ts";
import type { FullRecord, Lifetime } from "./data-tree.ts";
import type { Data, StoredData } from "./node-data.ts";
import { sessionIdCodec } from "./session-id.ts";

const lifetime: Codec<Lifetime> = union<Lifetime>({
  ephemeral: [0, { session: sessionIdCodec }],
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

const stored = struct<StoredData>({ ref: uint, length: uint, checksum: uint });

/**
 * Encodes a node's data. The first byte is 0 for null, 1 for inline bytes, and 2 for a reference to data on disk. Only
 * snapshots contain references.
 */
const data: Codec<Data> = {
  write(writer, value) {
    writer.byte(value === undefined ? 0 : typeof value === "string" ? 1 : 2);
    if (typeof value === "string") binary.write(writer, value);
    else if (value !== undefined) stored.write(writer, value);
  },
  read(reader) {
    const kind = reader.byte();
    if (kind > 2) throw new MalformedInput("data of an unknown kind");
    return kind === 0 ? undefined : kind === 1 ? binary.read(reader) : stored.read(reader);
  },
};

export const recordCodec: Codec<FullRecord> = struct<FullRecord>({
  path: text,
  data,
  longs: list(uint),
  ints: list(int),
  acl: list(struct<AclEntry>({ permissions: uint, scheme: text, id: text })),
  lifetime: option(lifetime),
});

/** Encodes nodes for snapshots, and for importing a tree through the log. */

import {
  type Codec,
  encode,
  int,
  list,
  MalformedInput,
  option,
  struct,
  text,
  uint,
  union,
  type Writer,
} from "@quorate/kernel";

import { binaryAt, writeBinary } from "../wire/strings.ts";
import { type Acl, type AclEntry, OPEN_ACL } from "./acl.ts";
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

const acl: Codec<Acl> = list(struct<AclEntry>({ permissions: uint, scheme: text, id: text }));
const OPEN_ACL_BYTES = encode(acl, OPEN_ACL);
const optionalLifetime = option(lifetime);
const fields = struct<FullRecord>({
  path: text,
  data,
  longs: list(uint),
  ints: list(int),
  acl,
  lifetime: optionalLifetime,
});

/** Writing is spelled out field by field, because every checkpoint does it for every node. */
export const recordCodec: Codec<FullRecord> = {
  write(writer, record) {
    text.write(writer, record.path);
    data.write(writer, record.data);
    uint.write(writer, record.longs.length);
    for (const value of record.longs) writeLong(writer, value);
    uint.write(writer, record.ints.length);
    for (const value of record.ints) int.write(writer, value);
    if (record.acl !== OPEN_ACL) acl.write(writer, record.acl);
    else for (const byte of OPEN_ACL_BYTES) writer.byte(byte);
    optionalLifetime.write(writer, record.lifetime);
  },
  read: (reader) => fields.read(reader),
};

/**
 * Writes a zxid or a time as `uint` does. It splits off the lowest 28 bits, to avoid slow floating-point remainders.
 */
function writeLong(writer: Writer, value: number): void {
  if (value < 2 ** 28) return uint.write(writer, value);
  const low = value & 0xfff_ffff;
  for (let shift = 0; shift < 28; shift += 7) writer.byte(((low >>> shift) & 0x7f) | 0x80);
  uint.write(writer, Math.floor(value / 2 ** 28));
}

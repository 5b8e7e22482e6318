/** Rows of the bucket `key` in etcd's database: each change with its revision. HashKV covers the same bytes. */

import type { Writer } from "@quorate/kernel";

import type { KeyValue } from "../wire/kv.ts";
import { writeKeyValue } from "../wire/kv-codecs.ts";

/** The revision, `_`, and the position of the change in it. A deletion is followed by `t`. */
export function writeRevision(writer: Writer, revision: number, sub: number): void {
  writeBigEndian(writer, revision);
  writer.byte(0x5f);
  writeBigEndian(writer, sub);
}

/** The pair of a put; the key of a deletion. */
export function writeStoredPair(writer: Writer, kv: KeyValue): void {
  writeKeyValue(writer, kv.version > 0 ? kv : { ...kv, createRevision: 0, modRevision: 0 });
}

function writeBigEndian(writer: Writer, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte((high >>> shift) & 0xff);
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte((value >>> shift) & 0xff);
}

/**
 * Encodes the rows of the `key` bucket in etcd's database, where each change is stored under its revision. HashKV
 * hashes the same bytes.
 */

import type { Writer } from "@quorate/kernel";

import type { KeyValue } from "../wire/kv.ts";
import { writeKeyValue } from "../wire/kv-codecs.ts";

/**
 * Writes a row's key: the revision, `_`, and the change's position within the revision. For a deletion, the caller
 * appends `t`.
 */
export function writeRevision(writer: Writer, revision: number, sub: number): void {
  writeBigEndian(writer, revision);
  writer.byte(0x5f);
  writeBigEndian(writer, sub);
}

/** Writes a row's value: the key-value pair for a put, and only the key for a deletion. */
export function writeStoredPair(writer: Writer, kv: KeyValue): void {
  writeKeyValue(writer, kv.version > 0 ? kv : { ...kv, createRevision: 0, modRevision: 0 });
}

function writeBigEndian(writer: Writer, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte((high >>> shift) & 0xff);
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte((value >>> shift) & 0xff);
}

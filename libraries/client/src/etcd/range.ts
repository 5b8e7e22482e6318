/**
 * The call with which the client reads keys. Its response has a hand-written decoder, because the library takes three
 * times as long for a list of a thousand keys. The field numbers are those of `services/etcd/proto`.
 */

import { type KeyValueMessage, METHODS, ProtoReader, type RangeRequestMessage } from "@quorate/etcd/wire";

import type { UnaryMethod } from "./endpoints.ts";
import { readInteger } from "./txn.ts";

export interface RangeResult {
  /** The store's revision at the time of the read. */
  readonly revision: number;
  readonly kvs: readonly KeyValueMessage[];
}

export const RANGE: UnaryMethod<RangeRequestMessage, RangeResult> = {
  ...METHODS.range,
  response: { decode: (bytes) => readRange(new ProtoReader(bytes, 0, bytes.length)) },
};

function readRange(reader: ProtoReader): RangeResult {
  let revision = 0;
  const kvs: KeyValueMessage[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0x0a) revision = readInteger(reader.message(), 0x18);
    else if (tag === 0x12) kvs.push(readKeyValue(reader.message()));
    else reader.skip(tag);
  }
  return { revision, kvs };
}

const EMPTY: Uint8Array = new Uint8Array(0);

function readKeyValue(reader: ProtoReader): KeyValueMessage {
  const kv = { key: EMPTY, createRevision: 0, modRevision: 0, version: 0, value: EMPTY, lease: "" };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0x0a) kv.key = reader.view();
    else if (tag === 0x10) kv.createRevision = reader.int64();
    else if (tag === 0x18) kv.modRevision = reader.int64();
    else if (tag === 0x20) kv.version = reader.int64();
    else if (tag === 0x2a) kv.value = reader.view();
    else if (tag === 0x30) kv.lease = reader.id();
    else reader.skip(tag);
  }
  return kv;
}

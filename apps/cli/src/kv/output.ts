/** Formats keys and values: unchanged bytes for pipes, JSON for programs. */

import { isUtf8 } from "node:buffer";

import type { KeyValueMessage } from "@quorate/etcd/wire";

/** A key and its value. Only etcd has the optional fields. */
export type KeyValue = Pick<KeyValueMessage, "key" | "value" | "modRevision"> & Partial<KeyValueMessage>;

export interface Pairs {
  readonly revision: number;
  readonly count: number;
  readonly more: boolean;
  readonly kvs: readonly KeyValue[];
}

export interface WatchEvent {
  /** 0 for a put and 1 for a deletion, as in etcd. */
  readonly type: number;
  readonly kv?: KeyValue | undefined;
}

/** A key-value pair in JSON, with `keyBase64` and `valueBase64` for bytes that are not UTF-8. */
function kvJson(kv: KeyValue): Readonly<Record<string, unknown>> {
  const { createRevision, modRevision, version, lease } = kv;
  return {
    ...asText("key", kv.key),
    ...asText("value", kv.value),
    createRevision,
    modRevision,
    version,
    ...(lease === "" ? {} : { lease }),
  };
}

export function rangeJson({ revision, kvs, more, count }: Pairs): string {
  return `${JSON.stringify({ revision, count, more, kvs: kvs.map((kv) => kvJson(kv)) })}\n`;
}

/** The stored value and a newline. */
export function valueLine({ value }: KeyValue): Uint8Array {
  return Buffer.concat([value, NEWLINE]);
}

/** Formats a pair as `key<TAB>value`, with the stored bytes unchanged. */
export function pairLine({ key, value }: KeyValue): Uint8Array {
  return Buffer.concat([key, TAB, value, NEWLINE]);
}

export function keyLine({ key }: KeyValue): Uint8Array {
  return Buffer.concat([key, NEWLINE]);
}

export function eventJson({ type, kv }: WatchEvent): string {
  const event = type === 0 ? "put" : "delete";
  return `${JSON.stringify({ event, ...(kv === undefined ? {} : kvJson(kv)) })}\n`;
}

/** Formats an event as `put<TAB>key<TAB>value` or `delete<TAB>key`. */
export function eventLine({ type, kv }: WatchEvent): Uint8Array {
  const key = kv?.key ?? NOTHING;
  if (type !== 0) return Buffer.concat([Buffer.from("delete\t"), key, NEWLINE]);
  return Buffer.concat([Buffer.from("put\t"), key, TAB, kv?.value ?? NOTHING, NEWLINE]);
}

const NEWLINE = Buffer.from("\n");
const TAB = Buffer.from("\t");
const NOTHING = Buffer.alloc(0);

function asText(name: string, data: Uint8Array): Readonly<Record<string, string>> {
  // Wrap the bytes in a Buffer without copying them.
  const buffer = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  if (isUtf8(buffer)) return { [name]: buffer.toString("utf8") };
  return { [`${name}Base64`]: buffer.toString("base64") };
}

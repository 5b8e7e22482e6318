/** Formats keys and values: unchanged bytes for pipes, escaped text for terminals, and JSON for programs. */

import { isUtf8 } from "node:buffer";

import type { KeyValueMessage } from "@quorate/etcd/wire";

import { printable, shown } from "../terminal/printable.ts";
import type { Terminal } from "../terminal/terminal.ts";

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
export function valueLine({ value }: KeyValue, terminal: Terminal): Uint8Array {
  return Buffer.concat([shown(value, terminal), NEWLINE]);
}

/** Formats a pair as `key<TAB>value`. */
export function pairLine({ key, value }: KeyValue, terminal: Terminal): Uint8Array {
  return lineOf([key, value], terminal);
}

export function keyLine({ key }: KeyValue, terminal: Terminal): Uint8Array {
  return lineOf([key], terminal);
}

export function eventJson({ type, kv }: WatchEvent): string {
  const event = type === 0 ? "put" : "delete";
  return `${JSON.stringify({ event, ...(kv === undefined ? {} : kvJson(kv)) })}\n`;
}

/** Formats an event as `put<TAB>key<TAB>value` or `delete<TAB>key`. */
export function eventLine({ type, kv }: WatchEvent, terminal: Terminal): Uint8Array {
  const { key = NOTHING, value = NOTHING } = kv ?? {};
  return lineOf(type === 0 ? ["put", key, value] : ["delete", key], terminal);
}

function lineOf(fields: readonly (string | Uint8Array)[], terminal: Terminal): Uint8Array {
  const parts = fields.flatMap((field) => [shown(field, terminal, printable), TAB]);
  return Buffer.concat([...parts.slice(0, -1), NEWLINE]);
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

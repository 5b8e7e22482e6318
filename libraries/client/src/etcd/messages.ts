/** Converts the client's keys and entries to and from etcd's messages. */

import { binaryOf, bytesOf, type KeyValueMessage, NO_END, prefixEnd } from "@quorate/etcd/wire";

import { checkKey, type Entry, type Keys, textOf } from "../keys.ts";

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

function keyOf(key: string): Uint8Array {
  checkKey(key);
  return Buffer.from(key);
}

export function rangeOf(keys: Keys): KeyRange {
  if (typeof keys === "string") return { key: keyOf(keys), rangeEnd: new Uint8Array(0) };
  // An empty prefix means all keys. etcd does not allow an empty key, so that range starts at the key `\0`.
  const prefix = keys.prefix === "" ? bytesOf(NO_END) : Buffer.from(keys.prefix);
  const end = keys.prefix === "" ? NO_END : prefixEnd(binaryOf(prefix));
  return { key: prefix, rangeEnd: bytesOf(end) };
}

export function entryOf({ key, value, modRevision }: KeyValueMessage): Entry {
  return { key: textOf(key), value: textOf(value), bytes: value, revision: modRevision };
}

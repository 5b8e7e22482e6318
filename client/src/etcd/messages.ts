/** Converts the client's keys, changes and conditions to and from etcd's messages. */

import { QuorateError } from "@quorate/calls";
import {
  binaryOf,
  bytesOf,
  COMPARE_RESULT,
  COMPARE_TARGET,
  type CompareMessage,
  compareMessage,
  deleteRangeRequestMessage,
  type KeyValueMessage,
  NO_END,
  prefixEnd,
  putRequestMessage,
  rangeRequestMessage,
  type RangeRequestMessage,
  type RangeResponseMessage,
  type RequestOpMessage,
  type ResponseOpMessage,
} from "@quorate/etcd/wire";

import { bytesOfValue, checkKey, type Entry, type Keys, textOf } from "../keys.ts";
import type { KeyChange } from "../service.ts";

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

export function putOf(key: string, value: string | Uint8Array, lease: string = ""): RequestOpMessage {
  const put = putRequestMessage.create({ key: keyOf(key), value: bytesOfValue(value), lease });
  return { request: { type: "requestPut", value: put } };
}

export function deleteOf(range: KeyRange): RequestOpMessage {
  return { request: { type: "requestDeleteRange", value: deleteRangeRequestMessage.create(range) } };
}

export function operationOf(change: KeyChange): RequestOpMessage {
  return change.type === "put" ? putOf(change.key, change.value) : deleteOf(rangeOf(change.keys));
}

export function rangeOperation(fields: Partial<RangeRequestMessage>): RequestOpMessage {
  return { request: { type: "requestRange", value: rangeRequestMessage.create(fields) } };
}

/** The response to a {@link rangeOperation}. */
export function rangeIn(operation: ResponseOpMessage | undefined): RangeResponseMessage {
  const response = operation?.response;
  if (response?.type === "responseRange") return response.value;
  throw new QuorateError("refused", "the server's answer does not match the request");
}

/**
 * Builds the condition that a key was created, or last changed, at a revision. Revision 0 means that the key must not
 * exist.
 */
export function isAt(type: "createRevision" | "modRevision", key: string, revision: number): CompareMessage {
  return compareMessage.create({
    result: COMPARE_RESULT.equal,
    target: type === "createRevision" ? COMPARE_TARGET.create : COMPARE_TARGET.mod,
    key: Buffer.from(key),
    targetUnion: { type, value: revision },
  });
}

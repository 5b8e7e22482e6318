/** Converts between the model's transactions and etcd's messages. */

import { LARGE_VALUE_BYTES } from "@quorate/consensus";

import { bytesOf, prefixEnd } from "../wire/binary.ts";
import { COMPARE_TARGET } from "../wire/kv.ts";
import {
  compareMessage,
  METHODS,
  type RequestOpMessage,
  type ResponseOpMessage,
  type TxnRequestMessage,
} from "../wire/methods.ts";
import { type Operation, pairOf, type State, type Transaction } from "./model.ts";

export function rangeOf(key: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  return { key: bytesOf(key), rangeEnd: bytesOf(key.endsWith("/") ? prefixEnd(key) : "") };
}

export function txnOf({ guard, success, failure }: Transaction): TxnRequestMessage {
  const compare = (guard === undefined ? [] : [guard]).map(({ key, field, equals }) => {
    const target = field === "modRevision" ? COMPARE_TARGET.mod : COMPARE_TARGET.create;
    return compareMessage.create({ key: bytesOf(key), target, targetUnion: { type: field, value: equals } });
  });
  return { compare, success: success.map(requestOf), failure: failure.map(requestOf) };
}

/**
 * Pads about half of the values with spaces, so that they count as large and go to the simulated disk. The model
 * ignores the spaces.
 */
function padded(value: string): string {
  return /[02468]\./.test(value) ? value.padEnd(LARGE_VALUE_BYTES + 1) : value;
}

function requestOf(operation: Operation): RequestOpMessage {
  const range = rangeOf(operation.key);
  if (operation.type === "put") {
    const { value, lease } = operation;
    const put = { key: range.key, value: bytesOf(padded(value)), lease, prevKv: true };
    return { request: { type: "requestPut", value: METHODS.put.request.create(put) } };
  }
  if (operation.type === "get") {
    return { request: { type: "requestRange", value: METHODS.range.request.create(range) } };
  }
  const value = METHODS.deleteRange.request.create({ ...range, prevKv: true });
  return { request: { type: "requestDeleteRange", value } };
}

export type KvResponse = NonNullable<ResponseOpMessage["response"]>["value"];

/** For each operation, the pairs that it has read, replaced or deleted. */
export function foundIn(response: KvResponse): readonly State[] {
  if ("responses" in response) return response.responses.flatMap((each) => foundIn(each.response!.value));
  if ("prevKv" in response) return [response.prevKv === undefined ? [] : [pairOf(response.prevKv)]];
  return [("kvs" in response ? response.kvs : response.prevKvs).map(pairOf)];
}

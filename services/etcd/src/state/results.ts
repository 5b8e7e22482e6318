/**
 * Results of commands. They contain the whole response except for the member's part of the header.
 */

import { bool, bytes, type Codec, int, list, option, struct, text, uint, union } from "@quorate/kernel";
import { type KeyValue } from "../wire/kv.ts";
import { type Alarm, alarmCodec } from "./alarms.ts";
import { binaryCodec } from "./binary-codec.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type RangeResult } from "./range.ts";
import { type KeyValues, listOf, Selection } from "./selection.ts";

export interface PutResult {
  readonly type: "put";
  readonly revision: number;
  /** The previous value, if requested and present. */
  readonly prevKv: KeyValue | undefined;
}

export interface DeleteRangeResult {
  readonly type: "deleteRange";
  readonly revision: number;
  readonly deleted: number;
  /** The deleted pairs, if requested. */
  readonly prevKvs: KeyValues;
}

export interface TxnResult {
  readonly type: "txn";
  /**
   * The store's revision after the transaction. It is 0 for a nested transaction, since etcd leaves that response's
   * header empty.
   */
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly OpResult[];
}

/** The result of an operation in a transaction. */
export type OpResult = RangeResult | PutResult | DeleteRangeResult | TxnResult;

/** The result of a command. */
export type EtcdResult =
  | PutResult
  | DeleteRangeResult
  | TxnResult
  | { readonly type: "compact"; readonly revision: number }
  | {
      readonly type: "leaseGrant";
      readonly revision: number;
      readonly id: string;
      /** TTL in seconds. */
      readonly ttl: number;
    }
  | { readonly type: "leaseRevoke"; readonly revision: number }
  | {
      readonly type: "leaseKeepAlive";
      readonly revision: number;
      /** TTL in seconds, 0 if there is no such lease. */
      readonly ttl: number;
    }
  | {
      readonly type: "leaseExpire";
      readonly revision: number;
      /** Ids of the expired leases, in the order of the command. */
      readonly expired: readonly string[];
    }
  /**
   * No command has these two results any more. A snapshot of an earlier build may still hold them among the results of
   * its last commands, so they must stay readable.
   */
  | { readonly type: "prepare"; readonly revision: number; readonly prepared: boolean }
  | { readonly type: "settle"; readonly revision: number }
  /** A change of users or roles. */
  | { readonly type: "auth"; readonly revision: number }
  /** The alarm that was raised or disarmed; undefined if nothing has changed. */
  | { readonly type: "alarm"; readonly revision: number; readonly changed: Alarm | undefined }
  | Failure;

const keyValueCodec: Codec<KeyValue> = struct<KeyValue>({
  key: binaryCodec,
  createRevision: uint,
  modRevision: uint,
  version: uint,
  value: bytes,
  lease: text,
});

const keyValueList = list(keyValueCodec);
const keyValues: Codec<KeyValues> = {
  write: (writer, kvs) => keyValueList.write(writer, listOf(kvs)),
  read: (reader) => keyValueList.read(reader),
};

const put = { revision: uint, prevKv: option(keyValueCodec) };
const deleteRange = { revision: uint, deleted: uint, prevKvs: keyValues };

/** Results may contain nested results, so the codec refers to itself. */
const opResult: Codec<OpResult> = {
  write: (writer, value) => operations.write(writer, value),
  read: (reader) => operations.read(reader),
};

const txn = { revision: uint, succeeded: bool, responses: list(opResult) };

const operations: Codec<OpResult> = union<OpResult>({
  range: [1, { revision: uint, kvs: keyValues, more: bool, count: uint }],
  put: [2, put],
  deleteRange: [3, deleteRange],
  txn: [4, txn],
});

const results: Codec<EtcdResult> = union<EtcdResult>({
  put: [2, put],
  deleteRange: [3, deleteRange],
  txn: [4, txn],
  compact: [5, { revision: uint }],
  leaseGrant: [6, { revision: uint, id: text, ttl: int }],
  leaseRevoke: [7, { revision: uint }],
  leaseExpire: [8, { revision: uint, expired: list(text) }],
  error: [10, { code: uint, message: text }],
  leaseKeepAlive: [11, { revision: uint, ttl: uint }],
  prepare: [12, { revision: uint, prepared: bool }],
  settle: [13, { revision: uint }],
  auth: [14, { revision: uint }],
  alarm: [15, { revision: uint, changed: option(alarmCodec) }],
});

/**
 * Encodes a command's result for storage, for example in snapshots. A large result only refers to its key-value pairs,
 * and those may have been compacted by now. So it is stored as the error `resultLost`. A member that finds this error
 * in a snapshot reports the command's outcome as unknown.
 */
export const resultCodec: Codec<EtcdResult> = {
  write: (writer, result) => results.write(writer, isLarge(result) ? FAILURES.resultLost : result),
  read: (reader) => results.read(reader),
};

function isLarge(result: EtcdResult | OpResult): boolean {
  if (result.type === "txn") return result.responses.some(isLarge);
  if (result.type === "range") return result.kvs instanceof Selection;
  return result.type === "deleteRange" && result.prevKvs instanceof Selection;
}

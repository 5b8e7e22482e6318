/**
 * The transactions with which the client writes keys and takes locks. They are its most frequent messages, so they have
 * hand-written codecs, which cover only the fields that the client uses. The field numbers are those of `rpc.proto` in
 * etcd's API.
 */

import {
  type Binary,
  binaryOf,
  COMPARE_RESULT,
  COMPARE_TARGET,
  METHODS,
  ProtoReader,
  varintLength,
  writeBool,
  writeBytes,
  writeId,
  writeInt,
  writeKey,
  writeVarint,
} from "@quorate/etcd/wire";
import { Writer } from "@quorate/kernel";

import type { UnaryMethod } from "./endpoints.ts";

/** One key, or with `rangeEnd` all keys from `key` up to that one. */
interface Span {
  readonly key: Binary;
  readonly rangeEnd?: Binary;
}

/**
 * The condition that all keys of a span were last changed at a revision, or before it. A missing key counts as
 * revision 0.
 */
export interface Comparison extends Span {
  readonly is: "at" | "before";
  readonly revision: number;
}

export type Operation =
  | { readonly type: "put"; readonly key: Binary; readonly value: Uint8Array; readonly lease: string }
  | ({ readonly type: "delete" | "count" | "get" } & Span)
  | ({ readonly type: "txn" } & Txn);

export interface Txn {
  readonly compare?: readonly Comparison[];
  readonly success?: readonly Operation[];
  readonly failure?: readonly Operation[];
}

/** The result of an operation. The fields that do not apply to it are 0 or false. */
export interface Result {
  /** The number of keys that were counted or deleted. */
  readonly count: number;
  /** For `get`, the revision of the key's last change. */
  readonly revision: number;
  /** For a nested transaction, whether its comparisons have held. */
  readonly succeeded: boolean;
}

export interface TxnResult {
  /** The store's revision after the transaction. */
  readonly revision: number;
  readonly succeeded: boolean;
  readonly results: readonly Result[];
}

const scratch = new Writer();

export const TXN: UnaryMethod<Txn, TxnResult> = {
  path: METHODS.txn.path,
  isRead: false,
  request: {
    create: (txn) => txn,
    toBytes(txn) {
      scratch.length = 0;
      writeTxn(scratch, txn);
      // For small sizes, this copy comes from Node's pool, which is much cheaper than a new array.
      return Buffer.from(scratch.view());
    },
  },
  response: { decode: (bytes) => readTxn(new ProtoReader(bytes, 0, bytes.length)) },
};

/** Returns a key's UTF-8 bytes as a binary string. */
export function binaryKey(key: string): Binary {
  return Buffer.byteLength(key) === key.length ? key : binaryOf(Buffer.from(key));
}

// A tag is `field number << 3 | wire type`, where the wire type is 0 for integers and 2 for bytes and messages.

function writeTxn(writer: Writer, { compare = [], success = [], failure = [] }: Txn): void {
  for (const comparison of compare) writeMessage(writer, 0x0a, comparison, writeComparison);
  for (const operation of success) writeMessage(writer, 0x12, operation, writeOperation);
  for (const operation of failure) writeMessage(writer, 0x1a, operation, writeOperation);
}

function writeComparison(writer: Writer, { key, rangeEnd = "", is, revision }: Comparison): void {
  writeInt(writer, 0x08, is === "at" ? COMPARE_RESULT.equal : COMPARE_RESULT.less);
  writeInt(writer, 0x10, COMPARE_TARGET.mod);
  writeKey(writer, 0x1a, key);
  // The revision is a member of a `oneof`, so it is written even if it is 0.
  writer.byte(0x30);
  writeVarint(writer, revision);
  if (rangeEnd === "") return;
  // `range_end` is field 64, whose tag has two bytes.
  writer.byte(0x82);
  writeKey(writer, 0x04, rangeEnd);
}

const OPERATION_TAGS = { count: 0x0a, get: 0x0a, put: 0x12, delete: 0x1a, txn: 0x22 } as const;

function writeOperation(writer: Writer, operation: Operation): void {
  writeMessage(writer, OPERATION_TAGS[operation.type], operation, writeRequest);
}

function writeRequest(writer: Writer, operation: Operation): void {
  if (operation.type === "txn") return writeTxn(writer, operation);
  writeKey(writer, 0x0a, operation.key);
  if (operation.type === "put") {
    writeBytes(writer, 0x12, operation.value);
    writeId(writer, 0x18, operation.lease);
  } else {
    writeKey(writer, 0x12, operation.rangeEnd ?? "");
    writeBool(writer, 0x48, operation.type === "count");
  }
}

/** Writes a nested message. Its length comes first, so the message is moved if that length needs more than one byte. */
function writeMessage<T>(writer: Writer, tag: number, message: T, write: (writer: Writer, message: T) => void): void {
  writer.byte(tag);
  writer.byte(0);
  const start = writer.length;
  write(writer, message);
  const length = writer.length - start;
  const extra = varintLength(length) - 1;
  writer.reserve(extra + 5);
  if (extra > 0) writer.bytes.copyWithin(start + extra, start, start + length);
  writer.length = start - 1;
  writeVarint(writer, length);
  writer.length += length;
}

function readTxn(reader: ProtoReader): TxnResult {
  let [revision, succeeded] = [0, false];
  const results: Result[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === 0x0a) revision = readInteger(reader.message(), 0x18);
    else if (tag === 0x10) succeeded = reader.bool();
    else if (tag === 0x1a) results.push(readResult(reader.message()));
    else reader.skip(tag);
  }
  return { revision, succeeded, results };
}

/** Reads a `ResponseOp`, whose only field is the response to one kind of operation. */
function readResult(outer: ProtoReader): Result {
  const kind = outer.tag();
  const reader = outer.message();
  let [count, revision, succeeded] = [0, 0, false];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (kind === OPERATION_TAGS.get && tag === 0x12) revision = readInteger(reader.message(), 0x18);
    else if (kind === OPERATION_TAGS.count && tag === 0x20) count = reader.int64();
    else if (kind === OPERATION_TAGS.delete && tag === 0x10) count = reader.int64();
    else if (kind === OPERATION_TAGS.txn && tag === 0x10) succeeded = reader.bool();
    else reader.skip(tag);
  }
  return { count, revision, succeeded };
}

/** Reads one integer field of a message, and skips the others. */
export function readInteger(reader: ProtoReader, wanted: number): number {
  let value = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === wanted) value = reader.int64();
    else reader.skip(tag);
  }
  return value;
}

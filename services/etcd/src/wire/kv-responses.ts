/**
 * Hand-written encoders for responses of the KV service, the gateway's hot path. Tests check that
 * they agree with the codecs that are generated from `kv.proto`.
 */

import { Writer } from "@quorate/kernel";
import { type RangeResult } from "../state/range.ts";
import { type DeleteRangeResult, type OpResult, type TxnResult } from "../state/results.ts";
import { type KeyValues, Selection } from "../state/selection.ts";
import { fieldLength, keyValueLength, writeKeyValueField } from "./kv-codecs.ts";
import { varintLength, writeBool, writeId, writeInt, writeVarint } from "./proto.ts";

/** A header with its constant parts already encoded. */
export interface EncodedHeader {
  /** Cluster id and member id, as fields of a ResponseHeader. */
  readonly identity: Uint8Array;
  readonly revision: number;
  readonly raftTerm: number;
}

const HEADER = 0x0a;
/**
 * Once a response has this many bytes, further lists of key-value pairs are not written into the buffer. They are
 * inserted later, while the response is sent.
 */
const WRITTEN_BYTES = 1 << 20;

/**
 * A list of pairs that was left out of a response. The sender inserts the pairs at offset `at`, as fields with this
 * tag.
 */
interface Gap {
  at: number;
  readonly tag: number;
  readonly kvs: KeyValues;
}

/** Writes a response, but leaves gaps for its long lists of pairs. The sender fills the gaps while it sends. */
export class ResponseWriter extends Writer {
  readonly gaps: Gap[] = [];
  /**
   * Total encoded length of the key-value pairs that were left out of this buffer and will be inserted while sending.
   * The length prefixes that we write now must already count these bytes.
   */
  gapBytes = 0;
}

/** The fields of a ResponseHeader that identify the cluster and the member. */
export function writeIdentity(writer: Writer, clusterId: string, memberId: string): void {
  writeId(writer, 0x08, clusterId);
  writeId(writer, 0x10, memberId);
}

/** Writes a RangeResponse, PutResponse, DeleteRangeResponse or TxnResponse. */
export function writeResponse(writer: ResponseWriter, header: EncodedHeader, result: OpResult): void {
  writeHeader(writer, header);
  writeOp(writer, result);
}

/** Writes the response header, which is field 1 of every response. */
export function writeHeader(writer: Writer, { identity, revision, raftTerm }: EncodedHeader): void {
  writer.byte(HEADER);
  let length = identity.length;
  if (revision !== 0) length += 1 + varintLength(revision);
  if (raftTerm !== 0) length += 1 + varintLength(raftTerm);
  writeVarint(writer, length);
  writer.raw(identity);
  writeInt(writer, 0x18, revision);
  writeInt(writer, 0x20, raftTerm);
}

/** Writes the header of a response within a transaction, which contains only the revision. */
function writeInnerHeader(writer: Writer, revision: number): void {
  writer.byte(HEADER);
  if (revision === 0) return writer.byte(0);
  writeVarint(writer, 1 + varintLength(revision));
  writeInt(writer, 0x18, revision);
}

function writeRange(writer: ResponseWriter, { kvs, more, count }: RangeResult): void {
  writeKeyValues(writer, 0x12, kvs);
  writeBool(writer, 0x18, more);
  writeInt(writer, 0x20, count);
}

function writeDeleteRange(writer: ResponseWriter, { deleted, prevKvs }: DeleteRangeResult): void {
  writeInt(writer, 0x10, deleted);
  writeKeyValues(writer, 0x1a, prevKvs);
}

function writeKeyValues(writer: ResponseWriter, tag: number, kvs: KeyValues): void {
  if (kvs instanceof Selection) writer.gapBytes += kvs.byteLength;
  else if (writer.length < WRITTEN_BYTES || kvs.length === 0) {
    for (const kv of kvs) writeKeyValueField(writer, tag, kv);
    return;
  } else for (const kv of kvs) writer.gapBytes += fieldLength(keyValueLength(kv));
  writer.gaps.push({ at: writer.length, tag, kvs });
}

function writeTxn(writer: ResponseWriter, { succeeded, responses }: TxnResult): void {
  writeBool(writer, 0x10, succeeded);
  for (const response of responses) {
    writer.byte(0x1a);
    const { gapBytes } = writer;
    const outer = beginMessage(writer);
    writer.byte(tagOf(response));
    const inner = beginMessage(writer);
    writeInnerHeader(writer, response.revision);
    writeOp(writer, response);
    endMessage(writer, inner, gapBytes);
    endMessage(writer, outer, gapBytes);
  }
}

function tagOf(response: OpResult): number {
  switch (response.type) {
    case "range":
      return 0x0a;
    case "put":
      return 0x12;
    case "deleteRange":
      return 0x1a;
    case "txn":
      return 0x22;
  }
}

function writeOp(writer: ResponseWriter, response: OpResult): void {
  switch (response.type) {
    case "range":
      return writeRange(writer, response);
    case "put":
      if (response.prevKv !== undefined) writeKeyValues(writer, 0x12, [response.prevKv]);
      return;
    case "deleteRange":
      return writeDeleteRange(writer, response);
    case "txn":
      return writeTxn(writer, response);
  }
}

/**
 * Reserves one byte for a nested message's length, which {@link endMessage} fills in. Returns the start of the message.
 */
function beginMessage(writer: Writer): number {
  writer.byte(0);
  return writer.length;
}

/**
 * Fills in the length of a nested message, and shifts the message if the length needs more than one byte.
 * @param gapBytes - The writer's `gapBytes` at the start of the message.
 */
function endMessage(writer: ResponseWriter, start: number, gapBytes: number): void {
  const length = writer.length - start + writer.gapBytes - gapBytes;
  const extra = varintLength(length) - 1;
  writer.reserve(extra);
  const { bytes, gaps } = writer;
  if (extra > 0) bytes.copyWithin(start + extra, start, writer.length);
  for (let i = gaps.length - 1; i >= 0 && gaps[i]!.at > start; i--) gaps[i]!.at += extra;
  let at = start - 1;
  let rest = length;
  while (rest >= 0x80) {
    bytes[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[at] = rest;
  writer.length += extra;
}

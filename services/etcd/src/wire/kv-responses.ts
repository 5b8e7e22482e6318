/**
 * Hand-written encoders for responses of the KV service, the gateway's hot path. Tests check that
 * they agree with the descriptions in `kv-messages.ts`.
 */

import { Writer } from "@quorate/kernel";
import { type RangeResult } from "../state/range.ts";
import {
  type DeleteRangeResult,
  type OpResult,
  type PutResult,
  type TxnResult,
} from "../state/results.ts";
import { type KeyValue } from "./kv.ts";
import { writeKeyValueField } from "./kv-codecs.ts";
import { varintLength, writeBool, writeId, writeInt, writeVarint } from "./proto.ts";

/** A header with its constant parts already encoded. */
export interface EncodedHeader {
  /** Cluster id and member id, as fields of a ResponseHeader. */
  readonly identity: Uint8Array;
  readonly revision: number;
  readonly raftTerm: number;
}

const HEADER = 0x0a;
/** Keys that are written in one step. */
const STEP_KEYS = 256;

export class ResponseTooLarge extends Error {
  override readonly name = "ResponseTooLarge";
}

/** Writes a response of limited size, since a larger one would block the node for too long. */
export class ResponseWriter extends Writer {
  readonly limit: number;

  /** @param limit - Maximum length in bytes. */
  constructor(limit: number) {
    super();
    this.limit = limit;
  }
}

/** The fields of a ResponseHeader that identify the cluster and the member. */
export function writeIdentity(writer: Writer, clusterId: string, memberId: string): void {
  writeId(writer, 0x08, clusterId);
  writeId(writer, 0x10, memberId);
}

export function writeRangeResponse(
  writer: ResponseWriter,
  header: EncodedHeader,
  result: RangeResult,
): void {
  makeRoom(writer, result);
  writeHeader(writer, header);
  writeRange(writer, result);
}

/** As {@link writeRangeResponse}, for many keys. */
export function* writeRangeInSteps(
  writer: ResponseWriter,
  header: EncodedHeader,
  result: RangeResult,
): Generator<undefined, void> {
  makeRoom(writer, result);
  writeHeader(writer, header);
  const { kvs } = result;
  for (let at = 0; at < kvs.length; at += STEP_KEYS) {
    writeKeyValues(writer, 0x12, kvs.slice(at, at + STEP_KEYS));
    yield;
  }
  writeRange(writer, { ...result, kvs: [] });
}

export function writePutResponse(writer: Writer, header: EncodedHeader, result: PutResult): void {
  writeHeader(writer, header);
  if (result.prevKv !== undefined) writeKeyValueField(writer, 0x12, result.prevKv);
}

export function writeDeleteRangeResponse(
  writer: ResponseWriter,
  header: EncodedHeader,
  result: DeleteRangeResult,
): void {
  makeRoom(writer, result);
  writeHeader(writer, header);
  writeDeleteRange(writer, result);
}

export function writeTxnResponse(
  writer: ResponseWriter,
  header: EncodedHeader,
  result: TxnResult,
): void {
  makeRoom(writer, result);
  writeHeader(writer, header);
  writeTxn(writer, result);
}

export function writeCompactionResponse(writer: Writer, header: EncodedHeader): void {
  writeHeader(writer, header);
}

/**
 * Allocates the memory for all values at once, which takes a fraction of the time of growing step by
 * step. A response that is too large is rejected before any memory is allocated.
 * @throws ResponseTooLarge
 */
function makeRoom(writer: ResponseWriter, result: OpResult): void {
  const bytes = valueBytes(result);
  if (bytes > writer.limit) throw new ResponseTooLarge();
  writer.reserve(bytes);
}

function valueBytes(result: OpResult): number {
  let bytes = 0;
  if (result.type === "txn") for (const each of result.responses) bytes += valueBytes(each);
  else if (result.type === "put") bytes += result.prevKv?.value.length ?? 0;
  else {
    const kvs = result.type === "range" ? result.kvs : result.prevKvs;
    for (const { value } of kvs) bytes += value.length;
  }
  return bytes;
}

/** Writes field 1 of every response. */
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

/** @throws ResponseTooLarge */
function writeKeyValues(writer: ResponseWriter, tag: number, kvs: readonly KeyValue[]): void {
  for (const kv of kvs) {
    writeKeyValueField(writer, tag, kv);
    if (writer.length > writer.limit) throw new ResponseTooLarge();
  }
}

function writeTxn(writer: ResponseWriter, { succeeded, responses }: TxnResult): void {
  writeBool(writer, 0x10, succeeded);
  for (const response of responses) {
    writer.byte(0x1a);
    const outer = beginMessage(writer);
    writer.byte(tagOf(response));
    const inner = beginMessage(writer);
    writeInnerHeader(writer, response.revision);
    writeOp(writer, response);
    endMessage(writer, inner);
    endMessage(writer, outer);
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
      if (response.prevKv !== undefined) writeKeyValueField(writer, 0x12, response.prevKv);
      return;
    case "deleteRange":
      return writeDeleteRange(writer, response);
    case "txn":
      return writeTxn(writer, response);
  }
}

/** Reserves space for the length of a message, which is filled in at the end. */
function beginMessage(writer: Writer): number {
  writer.byte(0);
  return writer.length;
}

/** Fills in the length in place, without growing the buffer. */
function endMessage(writer: Writer, start: number): void {
  const length = writer.length - start;
  const extra = varintLength(length) - 1;
  writer.reserve(extra);
  const { bytes } = writer;
  if (extra > 0) bytes.copyWithin(start + extra, start, start + length);
  let at = start - 1;
  let rest = length;
  while (rest >= 0x80) {
    bytes[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[at] = rest;
  writer.length += extra;
}

/** Whether a request has to wait for prepared transactions. */

import { unreachable } from "@quorate/kernel";

import { type RangeRequest, type RequestOp, type TxnRequest } from "../wire/kv.ts";
import { type Keyspace } from "./keyspace.ts";
import { type PreparedTable } from "./prepared.ts";

/**
 * Whether a range read has to wait for a prepared transaction. History does not change, so only reads of the latest
 * state ever wait.
 */
export function isRangeLocked(keyspace: Keyspace, request: RangeRequest): boolean {
  const { key, rangeEnd, revision } = request;
  const isLatest = revision <= 0 || revision >= keyspace.revision;
  return isLatest && keyspace.prepared.blocksRead(key, rangeEnd);
}

export function isTxnLocked(prepared: PreparedTable, request: TxnRequest): boolean {
  if (prepared.size === 0) return false;
  const { compare, success, failure } = request;
  return (
    compare.some(({ key, rangeEnd }) => prepared.blocksRead(key, rangeEnd)) ||
    success.some((op) => isOpLocked(prepared, op)) ||
    failure.some((op) => isOpLocked(prepared, op))
  );
}

function isOpLocked(prepared: PreparedTable, op: RequestOp): boolean {
  switch (op.type) {
    case "range":
      return prepared.blocksRead(op.range.key, op.range.rangeEnd);
    case "put":
      return prepared.blocksWrite(op.put.key);
    case "deleteRange":
      return prepared.blocksWrite(op.deleteRange.key, op.deleteRange.rangeEnd);
    case "txn":
      return isTxnLocked(prepared, op.txn);
    case "none":
      return false;
    default:
      return unreachable(op);
  }
}

/** Numbers of executed operations, counted as etcd does for its metrics. They are not part of the replicated state. */

import type { Work } from "@quorate/consensus";

import { type PutRequest, type RequestOp, type TxnRequest } from "../wire/kv.ts";
import type { Failure } from "./errors.ts";
import { type OpResult, type TxnResult } from "./results.ts";

export class OperationCounts {
  put = 0;
  delete = 0;
  range = 0;
  /**
   * Number of requests that ran more than one operation. A transaction's comparisons count as a request of their own.
   */
  txn = 0;
  /** Total size of the keys and values that were put, in bytes. */
  putBytes = 0;
  /**
   * How many leases were granted, renewed, revoked and expired. As in etcd, an expired lease also counts as revoked.
   */
  readonly leases = { granted: 0, renewed: 0, revoked: 0, expired: 0 };

  /** Counts the operations that one request has run. */
  add(puts: number, deletes: number, ranges: number): void {
    this.put += puts;
    this.delete += deletes;
    this.range += ranges;
    if (puts + deletes + ranges > 1) this.txn++;
  }

  addPut(request: PutRequest): void {
    this.add(1, 0, readsOf(request));
    this.putBytes += request.key.length + request.value.length;
  }

  /** Runs a transaction and then counts its operations. Its comparisons are counted as a separate request. */
  *ofTxn(request: TxnRequest, work: Work<TxnResult | Failure>): Work<TxnResult | Failure> {
    const result = yield* work;
    if (result.type === "error") return result;
    const sums = { puts: 0, putBytes: 0, deletes: 0, ranges: 0, compares: 0 };
    count(request, result, sums);
    this.add(0, 0, sums.compares);
    this.add(sums.puts, sums.deletes, sums.ranges);
    this.putBytes += sums.putBytes;
    return result;
  }
}

interface Sums {
  puts: number;
  putBytes: number;
  deletes: number;
  ranges: number;
  compares: number;
}

function count(request: TxnRequest, { succeeded, responses }: TxnResult, sums: Sums): void {
  sums.compares += request.compare.length;
  const ops = succeeded ? request.success : request.failure;
  for (const [index, op] of ops.entries()) countOp(op, responses[index], sums);
}

function countOp(op: RequestOp, result: OpResult | undefined, sums: Sums): void {
  if (op.type === "range") sums.ranges++;
  else if (op.type === "put") {
    sums.puts++;
    sums.putBytes += op.put.key.length + op.put.value.length;
    sums.ranges += readsOf(op.put);
  } else if (op.type === "deleteRange") {
    sums.deletes++;
    if (op.deleteRange.prevKv) sums.ranges++;
  } else if (op.type === "txn" && result?.type === "txn") count(op.txn, result, sums);
}

/** Number of reads that a put counts as. A put that returns or keeps something of the old value reads it first. */
function readsOf({ prevKv, ignoreValue, ignoreLease }: PutRequest): number {
  return prevKv || ignoreValue || ignoreLease ? 1 : 0;
}

/**
 * Puts and deletions, alone or in a transaction. The caller has run the checks that need no state.
 */

import type { Work } from "@quorate/consensus";

import { type DeleteRangeRequest, type KeyValue, type PutRequest } from "../wire/kv.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type Keyspace } from "./keyspace.ts";
import { byteOrder, type Lease } from "./leases.ts";
import { type DeleteRangeResult, type PutResult } from "./results.ts";
import { CopyBudget, select } from "./selection.ts";
import { sortInSteps } from "./sort.ts";
import { View } from "./view.ts";

/** Returns the error of a put, if there is one, without changing anything. */
export function refusePut(keyspace: Keyspace, request: PutRequest): Failure | undefined {
  if (request.ignoreValue || request.ignoreLease) {
    if (keyspace.living(request.key) === undefined) return FAILURES.keyNotFound;
  }
  return refuseLease(keyspace, request.lease);
}

/** Returns an error if the lease does not exist. */
export function refuseLease(keyspace: Keyspace, lease: string): Failure | undefined {
  if (lease === "" || keyspace.leases.get(lease) !== undefined) return undefined;
  return FAILURES.leaseNotFound;
}

/** Puts a value. The request's lease must exist. With `ignoreValue` or `ignoreLease`, the key must exist too. */
export function put(keyspace: Keyspace, request: PutRequest): PutResult {
  const { key } = request;
  let { value, lease } = request;
  let prevKv: KeyValue | undefined;
  if (request.prevKv || request.ignoreValue || request.ignoreLease) {
    const last = keyspace.living(key);
    if (last !== undefined) {
      const old = keyspace.keyValueAt(last, !request.prevKv && !request.ignoreValue);
      if (request.ignoreValue) value = old.value;
      if (request.ignoreLease) lease = old.lease;
      if (request.prevKv) prevKv = old;
    }
  }
  keyspace.put(key, value, lease);
  return { type: "put", revision: keyspace.nextRevision, prevKv };
}

/** Deletes a key or a range. */
export function* deleteRange(
  keyspace: Keyspace,
  request: DeleteRangeRequest,
  budget: CopyBudget = new CopyBudget(),
): Work<DeleteRangeResult> {
  const before = View.now(keyspace);
  const places = () => before.walk(request);
  const source = { keyspace, places, keysOnly: false };
  const prevKvs = request.prevKv ? (yield* select(source, Infinity, budget)).kvs : [];
  let deleted = 0;
  for (const place of places()) {
    if (place === undefined) {
      yield;
      continue;
    }
    keyspace.delete(place.segment.keyAt(place.slot));
    deleted++;
  }
  return { type: "deleteRange", revision: keyspace.currentRevision, deleted, prevKvs };
}

/** Removes a lease and deletes its keys in order, in one revision. */
export function* revoke(keyspace: Keyspace, lease: Lease): Work<void> {
  for (const key of yield* sortInSteps([...lease.keys], byteOrder)) {
    keyspace.delete(key);
    if (keyspace.spend(1)) yield;
  }
  keyspace.leases.remove(lease);
  keyspace.commit();
}

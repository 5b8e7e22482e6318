/**
 * Puts and deletions, alone or in a transaction. The caller has run the checks that need no state.
 */

import { endOf } from "../wire/binary.ts";
import { type DeleteRangeRequest, type KeyValue, type PutRequest } from "../wire/kv.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type Keyspace } from "./keyspace.ts";
import { keysOf, type Lease } from "./leases.ts";
import { isPut, type Place } from "./log.ts";
import { type DeleteRangeResult, type PutResult } from "./results.ts";

const NONE: readonly KeyValue[] = [];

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

/** Puts a value. The lease must exist, and so must the key if its value or lease is kept. */
export function put(keyspace: Keyspace, request: PutRequest): PutResult {
  const { key } = request;
  let { value, lease } = request;
  let prevKv: KeyValue | undefined;
  if (request.prevKv || request.ignoreValue || request.ignoreLease) {
    const last = keyspace.living(key);
    if (last !== undefined) {
      const old = keyspace.keyValueAt(last);
      if (request.ignoreValue) value = old.value;
      if (request.ignoreLease) lease = old.lease;
      if (request.prevKv) prevKv = old;
    }
  }
  keyspace.put(key, value, lease);
  return { type: "put", revision: keyspace.nextRevision, prevKv };
}

/** Deletes a key or a range. */
export function deleteRange(keyspace: Keyspace, request: DeleteRangeRequest): DeleteRangeResult {
  const { key, rangeEnd } = request;
  const places: Place[] = [];
  if (rangeEnd === "") {
    const last = keyspace.living(key);
    if (last !== undefined) places.push(last);
  } else {
    keyspace.tree.scan(key, endOf(rangeEnd), (newest) => {
      if (isPut(newest)) places.push(newest);
      return true;
    });
  }
  const prevKvs = request.prevKv ? places.map((place) => keyspace.keyValueAt(place)) : NONE;
  for (const { segment, slot } of places) keyspace.delete(segment.keyAt(slot));
  const revision = keyspace.currentRevision;
  return { type: "deleteRange", revision, deleted: places.length, prevKvs };
}

/** Removes a lease and deletes its keys in order, in one revision. */
export function revoke(keyspace: Keyspace, lease: Lease): void {
  for (const key of keysOf(lease)) keyspace.delete(key);
  keyspace.leases.remove(lease);
  keyspace.commit();
}

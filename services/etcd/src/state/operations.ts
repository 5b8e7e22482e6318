/**
 * Puts and deletions, alone or in a transaction. The caller has run the checks that need no state.
 */

import type { Work } from "@quorate/consensus";

import { type Binary, endOf } from "../wire/binary.ts";
import { type DeleteRangeRequest, type KeyValue, type PutRequest } from "../wire/kv.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type Keyspace } from "./keyspace.ts";
import { byteOrder, type Lease } from "./leases.ts";
import { isPut, type Place } from "./log.ts";
import { type DeleteRangeResult, type PutResult } from "./results.ts";
import { sortInSteps, STEP_KEYS } from "./sort.ts";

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
export function* deleteRange(
  keyspace: Keyspace,
  request: DeleteRangeRequest,
): Work<DeleteRangeResult> {
  const { key, rangeEnd } = request;
  const prevKvs: KeyValue[] = [];
  let deleted = 0;
  for (let from: Binary | undefined = key; from !== undefined;) {
    const { places, next }: Slice =
      rangeEnd === "" ? single(keyspace, key) : slice(keyspace, from, rangeEnd);
    if (request.prevKv) for (const place of places) prevKvs.push(keyspace.keyValueAt(place));
    for (const { segment, slot } of places) keyspace.delete(segment.keyAt(slot));
    deleted += places.length;
    from = next;
    if (rangeEnd !== "" && keyspace.spend(from === undefined ? places.length : STEP_KEYS)) yield;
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

/** Existing keys, and the key at which the rest of their range begins. */
interface Slice {
  readonly places: readonly Place[];
  readonly next: Binary | undefined;
}

function single(keyspace: Keyspace, key: Binary): Slice {
  const last = keyspace.living(key);
  return { places: last === undefined ? [] : [last], next: undefined };
}

function slice(keyspace: Keyspace, from: Binary, rangeEnd: Binary): Slice {
  const places: Place[] = [];
  let next: Binary | undefined;
  let keys = 0;
  keyspace.tree.scan(from, endOf(rangeEnd), (newest) => {
    if (keys++ === STEP_KEYS) next = newest.segment.keyAt(newest.slot);
    else if (isPut(newest)) places.push(newest);
    return next === undefined;
  });
  return { places, next };
}

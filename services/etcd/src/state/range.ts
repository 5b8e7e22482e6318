/** Reads of one key, a range or a count, at the current or an earlier revision. */

import { type Binary, endOf } from "../wire/binary.ts";
import { type KeyValue, type RangeRequest, SORT_ORDER, SORT_TARGET } from "../wire/kv.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type Keyspace } from "./keyspace.ts";
import { isPut } from "./log.ts";
import { sortInSteps, STEP_KEYS } from "./sort.ts";

/** The result of a range request. */
export interface RangeResult {
  readonly type: "range";
  /** The current revision of the store, also if an earlier one was read. */
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  /** Whether `limit` truncated the result. */
  readonly more: boolean;
  /** Number of keys in the range, before filters and limit. */
  readonly count: number;
}

const NONE: readonly KeyValue[] = [];
/** A step ends after so many bytes of values. */
const STEP_BYTES = 1 << 20;

/** Returns an error if a revision cannot be read. */
export function checkRevision(keyspace: Keyspace, revision: number): Failure | undefined {
  if (revision <= 0) return undefined;
  if (revision > keyspace.currentRevision) return FAILURES.futureRevision;
  if (revision < keyspace.compactRevision) return FAILURES.compacted;
  return undefined;
}

/** Executes a range request. Within a command it includes the command's earlier changes. */
export function range(keyspace: Keyspace, request: RangeRequest): RangeResult | Failure {
  // By far the most frequent request.
  if (request.rangeEnd === "" && request.revision === 0) {
    return single(keyspace, request, keyspace.currentRevision);
  }
  const steps = rangeInSteps(keyspace, request);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}

/**
 * Executes a range request in steps of bounded length, between which the store may change: the result is that of the
 * first step.
 */
function* rangeInSteps(
  keyspace: Keyspace,
  request: RangeRequest,
): Generator<undefined, RangeResult | Failure> {
  const refused = checkRevision(keyspace, request.revision);
  if (refused !== undefined) return refused;
  const revision = keyspace.currentRevision;
  const past = request.revision > 0 && request.revision < revision;
  if (request.rangeEnd === "" && !past) return single(keyspace, request, revision);
  if (request.countOnly && !past) {
    const count = countNow(keyspace, request);
    return { type: "range", revision, kvs: NONE, more: false, count };
  }
  const limit = request.limit > 0 ? request.limit : Infinity;
  const sorted = sorts(request);
  const whole = request.sortOrder !== SORT_ORDER.none || filters(request);
  // If a request has a sort target but no order, etcd sorts only the first `limit + 1` keys. This
  // does the same.
  const fetched = request.countOnly ? 0 : whole ? Infinity : limit + 1;
  // The number of keys at an earlier revision is known only at the end.
  const total = past ? undefined : countNow(keyspace, request);
  const found = yield* collect(
    keyspace,
    request,
    past ? request.revision : revision,
    fetched,
    total,
  );
  let { kvs } = found;
  if (filters(request)) kvs = kvs.filter((kv) => passes(request, kv));
  if (sorted) kvs = yield* sort(request, kvs);
  const more = kvs.length > limit;
  if (more) kvs.length = limit;
  if (sorted && request.keysOnly) kvs = kvs.map(withoutValue);
  return { type: "range", revision, kvs, more, count: found.count };
}

/** As {@link rangeInSteps}, for a reader between the slices of a command: it sees none of that command's changes. */
export function* committedRange(
  keyspace: Keyspace,
  request: RangeRequest,
): Generator<undefined, RangeResult | Failure> {
  const { revision, changes } = keyspace;
  if (changes === 0) return yield* rangeInSteps(keyspace, request);
  if (request.revision > revision) return FAILURES.futureRevision;
  const at = request.revision > 0 ? request.revision : revision;
  const result = yield* rangeInSteps(keyspace, { ...request, revision: at });
  return result.type === "range" ? { ...result, revision } : result;
}

/** Reads one key at the current revision. */
function single(keyspace: Keyspace, request: RangeRequest, revision: number): RangeResult {
  const newest = keyspace.living(request.key);
  if (newest === undefined) return { type: "range", revision, kvs: NONE, more: false, count: 0 };
  if (request.countOnly) return { type: "range", revision, kvs: NONE, more: false, count: 1 };
  const kv = keyspace.keyValueAt(newest, request.keysOnly);
  const kvs = !filters(request) || passes(request, kv) ? [kv] : NONE;
  return { type: "range", revision, kvs, more: false, count: 1 };
}

/** The number of keys in a range, at the current revision. */
export function countNow(
  keyspace: Keyspace,
  { key, rangeEnd }: Pick<RangeRequest, "key" | "rangeEnd">,
): number {
  const end = endOf(rangeEnd);
  const { tree } = keyspace;
  const before = tree.rank(key);
  return Math.max(0, (end === undefined ? tree.live : tree.rank(end)) - before);
}

/**
 * The keys of the range that existed at a revision, up to `limit`.
 * @param total - Their number, if it is known.
 */
function* collect(
  keyspace: Keyspace,
  request: RangeRequest,
  revision: number,
  limit: number,
  total: number | undefined,
): Generator<undefined, { kvs: KeyValue[]; count: number }> {
  const kvs: KeyValue[] = [];
  const keysOnly = request.keysOnly && !sorts(request);
  // The lowest string greater than the key ends a range of one key.
  const end = request.rangeEnd === "" ? `${request.key}\0` : endOf(request.rangeEnd);
  let count = 0;
  let from: Binary | undefined = request.key;
  // History stays until the last step.
  keyspace.pins++;
  try {
    while (from !== undefined) {
      let next: Binary | undefined;
      let [keys, bytes] = [0, 0];
      keyspace.tree.scan(from, end, (newest) => {
        if (total !== undefined && kvs.length === limit) return false;
        if (keys === STEP_KEYS || bytes > STEP_BYTES) {
          next = newest.segment.keyAt(newest.slot);
          return false;
        }
        keys++;
        const place = keyspace.log.newestAt(newest, revision);
        if (place === undefined || !isPut(place)) return true;
        count++;
        if (kvs.length === limit) return true;
        const kv = keyspace.keyValueAt(place, keysOnly);
        bytes += kv.value.length;
        kvs.push(kv);
        return true;
      });
      from = next;
      if (from !== undefined) yield;
    }
  } finally {
    keyspace.pins--;
  }
  return { kvs, count: total ?? count };
}

/** Whether the result must be sorted differently from the tree. */
function sorts(request: RangeRequest): boolean {
  return request.sortOrder !== SORT_ORDER.none || request.sortTarget !== SORT_TARGET.key;
}

function filters(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

function passes(request: RangeRequest, kv: KeyValue): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  if (maxModRevision !== 0 && kv.modRevision > maxModRevision) return false;
  if (minModRevision !== 0 && kv.modRevision < minModRevision) return false;
  if (maxCreateRevision !== 0 && kv.createRevision > maxCreateRevision) return false;
  return minCreateRevision === 0 || kv.createRevision >= minCreateRevision;
}

function withoutValue(kv: KeyValue): KeyValue {
  return { ...kv, value: kv.value.subarray(0, 0) };
}

type Order = (a: KeyValue, b: KeyValue) => number;

/** Equal ones stay in key order. */
function* sort(request: RangeRequest, kvs: KeyValue[]): Generator<undefined, KeyValue[]> {
  const descending = request.sortOrder === SORT_ORDER.descend;
  const ascending = orderOf(request.sortTarget);
  if (ascending === undefined) return descending ? kvs.toReversed() : kvs;
  return yield* sortInSteps(kvs, descending ? (a, b) => ascending(b, a) : ascending);
}

function orderOf(target: number): Order | undefined {
  switch (target) {
    case SORT_TARGET.version:
      return (a, b) => a.version - b.version;
    case SORT_TARGET.create:
      return (a, b) => a.createRevision - b.createRevision;
    case SORT_TARGET.mod:
      return (a, b) => a.modRevision - b.modRevision;
    case SORT_TARGET.value:
      return (a, b) => compareBytes(a.value, b.value);
    default:
      return undefined;
  }
}

/** Compares byte strings. Returns a negative number, zero or a positive one. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at++) {
    const difference = a[at]! - b[at]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Reads of one key, a range or a count, at the current or an earlier revision. */

import type { Work } from "@quorate/consensus";

import { type RangeRequest, SORT_ORDER, SORT_TARGET } from "../wire/kv.ts";
import { type Failure, FAILURES } from "./errors.ts";
import { type Keyspace } from "./keyspace.ts";
import type { LogPosition } from "./log.ts";
import { type CopyBudget, type KeyValues, select, selectOne } from "./selection.ts";
import { sortInSteps } from "./sort.ts";
import { type Stepwise, View } from "./view.ts";

/** The result of a range request. */
export interface RangeResult<List extends KeyValues = KeyValues> {
  readonly type: "range";
  /** The current revision of the store, also if an earlier one was read. */
  readonly revision: number;
  readonly kvs: List;
  /** Whether `limit` truncated the result. */
  readonly more: boolean;
  /** Number of keys in the range, before filters and limit. */
  readonly count: number;
}

const NONE: KeyValues = [];

/** Returns an error if `revision` is compacted, or is later than the state `now`. */
export function checkRevision(now: View, revision: number): Failure | undefined {
  if (revision <= 0) return undefined;
  if (revision > now.revision) return FAILURES.futureRevision;
  if (revision < now.keyspace.compactRevision) return FAILURES.compacted;
  return undefined;
}

/** Executes a range request that has passed {@link checkRevision}. */
export function* range(now: View, request: RangeRequest, budget: CopyBudget): Work<RangeResult> {
  const { keyspace, revision } = now;
  const isPast = request.revision > 0 && request.revision < revision;
  const view = isPast ? new View(keyspace, request.revision) : now;
  const { keysOnly, countOnly } = request;
  // Fast path for a single key, which is by far the most frequent request.
  if (request.rangeEnd === "") {
    const put = view.get(request.key);
    const isWanted = put !== undefined && !countOnly && passes(request, put);
    const kvs = isWanted ? selectOne(keyspace, put, keysOnly, budget) : NONE;
    return { type: "range", revision, kvs, more: false, count: put === undefined ? 0 : 1 };
  }
  if (countOnly) {
    return { type: "range", revision, kvs: NONE, more: false, count: yield* view.count(request) };
  }
  const limit = request.limit > 0 ? request.limit : Infinity;
  let places = () => (filters(request) ? filtered(view, request) : view.walk(request));
  if (request.sortOrder === SORT_ORDER.descend || request.sortTarget !== SORT_TARGET.key) {
    const all = yield* sorted(keyspace, request, places(), limit + 1);
    places = () => paced(keyspace, all);
  }
  const { kvs, more } = yield* select({ keyspace, places, keysOnly }, limit, budget);
  const count = more || filters(request) ? yield* view.count(request) : kvs.length;
  return { type: "range", revision, kvs, more, count };
}

function* filtered(view: View, request: RangeRequest): Stepwise<LogPosition> {
  for (const place of view.walk(request)) {
    if (place === undefined || passes(request, place)) yield place;
  }
}

function* paced(keyspace: Keyspace, places: readonly LogPosition[]): Stepwise<LogPosition> {
  for (const place of places) {
    if (keyspace.spend(1)) yield undefined;
    yield place;
  }
}

/** Whether a request selects keys by their revisions. */
export function filters(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

function passes(request: RangeRequest, { segment, slot }: LogPosition): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const [mod, create] = [segment.modAt(slot), segment.createAt(slot)];
  if (maxModRevision !== 0 && mod > maxModRevision) return false;
  if (minModRevision !== 0 && mod < minModRevision) return false;
  if (maxCreateRevision !== 0 && create > maxCreateRevision) return false;
  return minCreateRevision === 0 || create >= minCreateRevision;
}

type Order = (a: LogPosition, b: LogPosition) => number;

/**
 * Sorts the puts that hold a range's values as requested, and returns at most `most` of them. Puts that compare equal
 * stay in key order.
 */
function* sorted(
  keyspace: Keyspace,
  request: RangeRequest,
  places: Stepwise<LogPosition>,
  most: number,
): Work<readonly LogPosition[]> {
  // Match etcd: given a sort target but no order and no filter, it fetches only the first `limit + 1` keys, and sorts
  // just those.
  const fetched = request.sortOrder === SORT_ORDER.none && !filters(request) ? most : Infinity;
  const all: LogPosition[] = [];
  for (const place of places) {
    if (place === undefined) yield;
    else if (all.push(place) === fetched) break;
  }
  const isDescending = request.sortOrder === SORT_ORDER.descend;
  const ascending = orderOf(keyspace, request.sortTarget);
  if (ascending === undefined) return (isDescending ? all.toReversed() : all).slice(0, most);
  const order: Order = isDescending ? (a, b) => ascending(b, a) : ascending;
  // Sorting by value reads the values again for each comparison, since they may not all fit into memory.
  const spend = (a: LogPosition, b: LogPosition): boolean => keyspace.spendOnValue(a) || keyspace.spendOnValue(b);
  const mustPause = request.sortTarget === SORT_TARGET.value ? spend : undefined;
  return (yield* sortInSteps(all, order, mustPause)).slice(0, most);
}

function orderOf(keyspace: Keyspace, target: number): Order | undefined {
  switch (target) {
    case SORT_TARGET.version:
      return (a, b) => a.segment.versionAt(a.slot) - b.segment.versionAt(b.slot);
    case SORT_TARGET.create:
      return (a, b) => a.segment.createAt(a.slot) - b.segment.createAt(b.slot);
    case SORT_TARGET.mod:
      return (a, b) => a.segment.modAt(a.slot) - b.segment.modAt(b.slot);
    case SORT_TARGET.value:
      return (a, b) => Buffer.compare(keyspace.valueAt(a), keyspace.valueAt(b));
    default:
      return undefined;
  }
}

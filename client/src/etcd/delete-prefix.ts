/**
 * Deletes the keys with a prefix, except for the keys that belong to locks.
 *
 * An etcd range cannot exclude keys, and a lock's key can appear anywhere in it. So we try three methods in turn:
 * - Delete the whole range, on the condition that no key in it has a lease.
 * - Delete the ranges between the lock keys, on the condition that no key was created since we read them.
 * - If that keeps failing or needs too many ranges, delete the keys that we read, in several transactions.
 */

import {
  COMPARE_RESULT,
  COMPARE_TARGET,
  type CompareMessage,
  compareMessage,
  type KeyValueMessage,
  METHODS,
} from "@quorate/etcd/wire";

import { textOf } from "../keys.ts";
import { isData } from "../queue.ts";
import { afterPart, type Committed, type HeldLock } from "../service.ts";
import type { Caller } from "./endpoints.ts";
import { deleteOf, type KeyRange, rangeOf } from "./messages.ts";
import { transact } from "./transaction.ts";

/** Servers accept 128 operations in a transaction by default. */
const MOST_RANGES = 100;
const ATTEMPTS = 3;

export async function deletePrefix(endpoints: Caller, prefix: string, place: HeldLock | undefined): Promise<Committed> {
  const all = rangeOf({ prefix });
  const whole = await transact(endpoints, [hasNoLease(all)], [deleteOf(all)], place);
  if (whole.type !== "conflict") return whole;
  for (let attempt = 1; ; attempt++) {
    const { header, kvs } = await endpoints.call(METHODS.range, { ...all, keysOnly: true });
    const ranges = dataRanges(kvs);
    if (attempt > ATTEMPTS || ranges.length > MOST_RANGES) return deleteEach(endpoints, kvs, place);
    const condition = hasNoKeyAfter(all, header?.revision ?? 0);
    const result = await transact(endpoints, [condition], ranges.map(deleteOf), place);
    if (result.type !== "conflict") return result;
  }
}

async function deleteEach(
  endpoints: Caller,
  kvs: readonly KeyValueMessage[],
  place: HeldLock | undefined,
): Promise<Committed> {
  const deletions = kvs.filter(holdsData).map(({ key }) => deleteOf({ key, rangeEnd: after(key) }));
  let deleted = 0;
  for (;;) {
    const step = transact(endpoints, [], deletions.splice(-MOST_RANGES), place);
    const result = await step.catch((error: unknown): never => {
      throw deleted > 0 ? afterPart(error) : error;
    });
    if (result.type !== "committed") return { type: "lost", isPartial: deleted > 0 };
    deleted += result.deleted;
    if (deletions.length === 0) return { ...result, deleted };
  }
}

/** Groups consecutive data keys into ranges that are as long as possible and contain no lock key. */
function dataRanges(kvs: readonly KeyValueMessage[]): readonly KeyRange[] {
  const ranges: KeyRange[] = [];
  let first: Uint8Array | undefined;
  for (const [index, kv] of kvs.entries()) {
    if (!holdsData(kv)) continue;
    first ??= kv.key;
    const next = kvs[index + 1];
    if (next !== undefined && holdsData(next)) continue;
    ranges.push({ key: first, rangeEnd: after(kv.key) });
    first = undefined;
  }
  return ranges;
}

function holdsData({ key }: KeyValueMessage): boolean {
  return isData({ key: textOf(key) });
}

/** Returns the smallest key that sorts after `key`. */
function after(key: Uint8Array): Uint8Array {
  return Buffer.concat([key, Uint8Array.of(0)]);
}

function hasNoLease(range: KeyRange): CompareMessage {
  return compareMessage.create({
    ...range,
    result: COMPARE_RESULT.equal,
    target: COMPARE_TARGET.lease,
    targetUnion: { type: "lease", value: "" },
  });
}

function hasNoKeyAfter(range: KeyRange, revision: number): CompareMessage {
  return compareMessage.create({
    ...range,
    result: COMPARE_RESULT.less,
    target: COMPARE_TARGET.create,
    targetUnion: { type: "createRevision", value: revision + 1 },
  });
}

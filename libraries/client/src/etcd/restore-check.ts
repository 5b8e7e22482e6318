/**
 * Lets a watch notice that its cluster was restored from a backup, or has come back empty.
 *
 * Such a cluster often keeps its id, and uses the same revision numbers again for other changes. A watch that resumed
 * there would silently miss changes. So the watch remembers what one key looked like at the revision that it has
 * reached, and reads that key at that revision before it resumes. The read is linearizable, so a member that merely
 * lags behind is not mistaken for a restored one.
 */

import { hasCode, QuorateError } from "@quorate/calls";
import { type EventMessage, type KeyValueMessage } from "@quorate/etcd/wire";

import type { CallOptions, Endpoints } from "./endpoints.ts";
import type { KeyRange } from "./messages.ts";
import { RANGE } from "./range.ts";

/** What the first key of `range` looked like when the watch last reported a change. */
export interface KeySample {
  readonly range: KeyRange;
  /** The first key and its value, or undefined if the range was empty. */
  readonly first: KeyValueMessage | undefined;
}

/** The value of `EventMessage.type` for a key that was set. */
export const PUT = 0;

export function sampleOf({ type, kv }: EventMessage): KeySample {
  const range = { key: kv!.key, rangeEnd: new Uint8Array(0) };
  return { range, first: type === PUT ? kv : undefined };
}

/**
 * Reads the first key of a range at a revision. The result is `future` if the cluster has not reached that revision,
 * and `compacted` if it no longer stores it.
 */
export async function readSample(
  endpoints: Endpoints,
  range: KeyRange,
  revision: number,
  options: CallOptions,
): Promise<KeySample | "future" | "compacted"> {
  try {
    const { kvs } = await endpoints.call(RANGE, { ...range, revision, limit: 1 }, options);
    return { range, first: kvs[0] };
  } catch (error) {
    if (hasCode(error, "compacted")) return "compacted";
    if (hasCode(error, "refused") && String(error).includes("future revision")) return "future";
    throw error;
  }
}

export function agree({ first: a }: KeySample, { first: b }: KeySample): boolean {
  if (a === undefined || b === undefined) return a === b;
  const isSameKey = Buffer.compare(a.key, b.key) === 0;
  return isSameKey && a.modRevision === b.modRevision && Buffer.compare(a.value, b.value) === 0;
}

export function restored(): QuorateError {
  const reason = "the cluster was restored or emptied, so its revisions stand for other changes";
  return new QuorateError("compacted", `${reason}: read the keys again`);
}

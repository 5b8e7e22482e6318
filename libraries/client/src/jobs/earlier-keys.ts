/**
 * The migration of jobs from the keys of earlier releases, which lie among the application's keys.
 *
 * Old instances may run beside new ones, and know only the earlier record. So as long as that exists, every write goes
 * to both, in one commit and with the same text. If the texts differ, an old instance has written since. Thirty days
 * after the last sign of one, the earlier keys are deleted. This file also loads in a browser.
 */

import { type JobRecord, parseRecord } from "./record.ts";

export const EARLIER_LIST = "quorate.jobs/";
/** For how long both records are kept. That covers a slow deployment and its rollback. */
export const MIRROR_MS: number = 30 * 86_400_000;

export function earlierRecordKey(name: string): string {
  return `${name}.schedule/last-run`;
}

/** Returns the key of a job's entry in the earlier list. For the beginning of a name, it returns their prefix. */
export function earlierListKey(name: string): string {
  return EARLIER_LIST + encodeURIComponent(name.toWellFormed());
}

/**
 * Returns the record that counts. Its `mirroredSince` is missing if an old instance has written it.
 * @throws QuorateError `refused` if the earlier record is damaged.
 */
export function latestRecord(
  name: string,
  own: JobRecord | undefined,
  [ownText, earlierText]: readonly [string | undefined, string | undefined],
): JobRecord | undefined {
  const earlier = earlierText === ownText ? undefined : parseRecord(earlierRecordKey(name), earlierText);
  if (earlier === undefined) return own;
  return { ...(own !== undefined && own.due > earlier.due ? own : earlier), mirroredSince: undefined };
}

/**
 * Where jobs are stored. Each has a definition (definition.ts) and the record of its last run (record.ts):
 *
 *     __quorate/jobs/v1/definitions/PATH
 *     __quorate/jobs/v1/runs/PATH
 *
 * `PATH` is the name of a job of `every`, and `GROUP%2F/BUCKET/KEY` for a stored schedule. The buckets are what the
 * instances divide, so that each follows only its own part of a group. This file also loads in a browser.
 */

import { JOB_KEYS, segmentOf } from "../own-keys.ts";

export const DEFINITIONS: string = `${JOB_KEYS}v1/definitions/`;
export const RUNS: string = `${JOB_KEYS}v1/runs/`;
/** The names of a group's buckets. Their number and {@link bucketOf} are part of the format. */
export const BUCKETS: readonly string[] = Array.from({ length: 64 }, (_, n) => String(n).padStart(2, "0"));

/** Returns the path of a job of `every`, or the beginning of the paths of all jobs whose names begin in this way. */
export function jobPath(name: string): string {
  return segmentOf(name);
}

/** Returns the beginning of the paths of a group's schedules. */
export function groupPath(group: string): string {
  return `${segmentOf(`${group}/`)}/`;
}

export function schedulePath(group: string, key: string): string {
  return `${groupPath(group)}${bucketOf(key)}/${segmentOf(key)}`;
}

/** Whether a path is that of a stored schedule. */
export function isStored(path: string): boolean {
  return path.includes("/");
}

/** Splits the name of a stored schedule, `GROUP/KEY`, at its first slash. Returns undefined if there is none. */
export function groupAndKey(name: string): readonly [group: string, key: string] | undefined {
  const slash = name.indexOf("/");
  return slash < 0 ? undefined : [name.slice(0, slash), name.slice(slash + 1)];
}

/** Uses the upper bits of FNV-1a after a further multiplication, so that consecutive numbers spread evenly. */
function bucketOf(key: string): string {
  let hash = 0x81_1c_9d_c5;
  for (const byte of new TextEncoder().encode(key)) hash = Math.imul(hash ^ byte, 0x01_00_01_93);
  return BUCKETS[Math.imul(hash, 0x9e_37_79_b1) >>> 26]!;
}

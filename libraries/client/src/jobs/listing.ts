/** Reads the keys that describe many jobs, in a few requests. */

import type { Limit } from "@quorate/calls";

import type { Backend } from "../backend.ts";
import type { Entry, Keys } from "../keys.ts";
import { earlierListKey } from "./earlier-keys.ts";
import { ignoreRefusal } from "./job-keys.ts";
import { DEFINITIONS, groupAndKey, groupPath, jobPath, RUNS, schedulePath } from "./keys.ts";
import { READS_AT_ONCE } from "./scheduler.ts";
import { Slots } from "./slots.ts";
import { describeJobs, type JobStatus } from "./status.ts";

/** Describes the jobs of `every` and the stored schedules that have a name, or whose names have a prefix. */
export async function jobsNamed(
  backend: Backend,
  names: Keys,
  limit: Limit | undefined,
): Promise<readonly JobStatus[]> {
  const [group, key] = groupAndKey(typeof names === "string" ? names : names.prefix) ?? [];
  const paths = [mapped(names, jobPath)];
  // A prefix that ends with the group's slash has its schedules already.
  if (group !== undefined && key !== undefined && key !== "") {
    paths.push(typeof names === "string" ? schedulePath(group, key) : { prefix: groupPath(group) });
  }
  const earlier = await backend.read(mapped(names, earlierListKey), undefined, limit).catch(ignoreRefusal);
  const jobs = await readJobs(backend, paths, names, limit, earlier?.entries);
  return typeof names === "string" ? jobs : jobs.filter(({ name }) => name.startsWith(names.prefix));
}

/**
 * Describes the jobs at some paths.
 * @param names - The names of those jobs, which are also those of their locks.
 * @param earlier - Entries of an earlier release's list.
 */
export async function readJobs(
  backend: Backend,
  paths: readonly Keys[],
  names: Keys,
  limit: Limit | undefined,
  earlier: readonly Entry[] = [],
): Promise<readonly JobStatus[]> {
  const read = async (keys: Keys): Promise<readonly Entry[]> => (await backend.read(keys, undefined, limit)).entries;
  const below = async (root: string): Promise<readonly Entry[]> =>
    (await Promise.all(paths.map((each) => read(mapped(each, (path) => root + path))))).flat();
  const [definitions, runs] = await Promise.all([below(DEFINITIONS), below(RUNS)]);
  const listed = new Map(runs.map(({ key, value }) => [key, value]));
  const asked = new Set<string>();
  const slots = new Slots(READS_AT_ONCE);
  const get = async (key: string): Promise<string | undefined> => {
    if (!key.startsWith(RUNS)) return (await slots.run(() => read(key)).catch(ignoreRefusal))?.[0]?.value;
    // A record is asked for again only if it may have changed since the list.
    if (asked.has(key)) return (await slots.run(() => read(key)))[0]?.value;
    asked.add(key);
    return listed.get(key);
  };
  const readHeld = async (): Promise<ReadonlySet<string>> =>
    new Set((await backend.locks(names, limit)).flatMap(({ name, holders }) => (holders.length > 0 ? name : [])));
  let held: Promise<ReadonlySet<string>> | undefined;
  const isHeld = async (name: string): Promise<boolean> => (await (held ??= readHeld())).has(name.toWellFormed());
  return describeJobs([...earlier, ...definitions], { get, isHeld });
}

function mapped(keys: Keys, change: (text: string) => string): Keys {
  return typeof keys === "string" ? change(keys) : { prefix: change(keys.prefix) };
}

/** Reads one page of scheduled jobs with the reader's permissions, and describes them as `q.jobs` does. */

import { DEFINITIONS, describeJobs, EARLIER_LIST, type JobStatus, queueKey } from "@quorate/client/jobs";
import { messageOf } from "@quorate/kernel";
import type { Listing } from "@quorate/service/view-responses";

import type { RequestHeaders } from "./credentials.ts";
import { type Answer, post, type Refusal } from "./requests.ts";
import { isEtcd } from "./summary.ts";

export interface Store {
  /** The service that has the keys. */
  readonly group: string;
  /** What stands before a client's key in this store: nothing in etcd, and the chroot between slashes in ZooKeeper. */
  readonly root: string;
  readonly headers: RequestHeaders;
  readonly signal: AbortSignal;
}

/** A group of stored schedules. */
export interface ScheduleGroup {
  readonly name: string;
  /** The directory of the group's buckets, with a slash at its end. */
  readonly directory: string;
}

export interface JobPage extends Pick<Listing, "next"> {
  readonly jobs: readonly JobStatus[];
  readonly groups: readonly ScheduleGroup[];
}

/** The directories that are still to be listed, each with the `from` of its next page. */
type Cursor = (readonly [directory: string, from: string])[];

/** A page ends with the directory, or the part of it, that brings it to this many entries. */
const PAGE = 30;

/**
 * @param schedules - The group whose schedules to read. Without it, the page has the jobs of `every`, and the groups.
 * @param from - The `next` of the page before, or an empty text.
 */
export async function readJobs(
  store: Store,
  schedules: ScheduleGroup | undefined,
  from: string,
): Promise<Answer<JobPage>> {
  const { group, root, headers, signal } = store;
  let refused: Refusal | undefined;
  /** Resolves to undefined if the key does not exist. */
  const ask = async <T>(
    view: string,
    body: object,
    read?: (response: Response) => Promise<T>,
  ): Promise<T | undefined> => {
    const { value, refusal } = await post<T>(`/views/${group}/${view}`, body, headers, read, signal);
    if (refusal === undefined || refusal.code === "notFound") return value;
    refused = refusal;
    throw new Error(refusal.error);
  };
  const list = (directory: string, start = ""): Promise<Listing | undefined> =>
    ask<Listing>("list", { path: root + (isEtcd(group) ? directory : directory.replace(/\/$/, "")), from: start });
  const source = {
    get: (key: string) => ask("value", { path: root + key }, (response) => response.text()),
    isHeld: async (name: string) => ((await list(`${queueKey(name)}/`))?.total ?? 0) > 0,
  };
  try {
    const roots = schedules === undefined ? [DEFINITIONS, EARLIER_LIST] : [schedules.directory];
    const unread: Cursor = from === "" ? roots.map((directory) => [directory, ""]) : JSON.parse(from);
    const [keys, groups]: [string[], Map<string, ScheduleGroup>] = [[], new Map()];
    while (unread.length > 0 && keys.length < PAGE) {
      const [directory, start] = unread.shift()!;
      const { entries = [], next } = (await list(directory, start)) ?? {};
      const below: Cursor = [];
      for (const { path, children = 0 } of entries) {
        const key = path.slice(root.length);
        // etcd lists the keys of a small directory one by one, so a group may appear as its keys.
        const found = schedules === undefined ? groupOf(children > 0 ? `${key}/` : key) : undefined;
        if (found !== undefined) groups.set(found.directory, found);
        else if (children > 0) below.push([key, ""]);
        else keys.push(key);
      }
      unread.unshift(...below, ...(next === undefined ? [] : [[directory, next] as const]));
    }
    const values = await Promise.all(keys.map(async (key) => ({ key, value: (await source.get(key)) ?? "" })));
    // An empty directory has no value, and neither has a key that was deleted just now.
    const definitions = values.filter(({ value }) => value !== "");
    const next = unread.length > 0 ? JSON.stringify(unread) : undefined;
    return { value: { jobs: await describeJobs(definitions, source), groups: [...groups.values()], next } };
  } catch (error) {
    return { refusal: refused ?? { error: messageOf(error) } };
  }
}

/** Returns the group below which a key lies, if there is one. */
function groupOf(key: string): ScheduleGroup | undefined {
  const [segment, name] = key.startsWith(DEFINITIONS)
    ? (/^([^/]*)%2F\//.exec(key.slice(DEFINITIONS.length)) ?? [])
    : [];
  return name === undefined ? undefined : { name: decodeURIComponent(name), directory: DEFINITIONS + segment };
}

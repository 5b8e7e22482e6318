/**
 * Maps lock names to Chubby files. The lock `jobs` is the file `/locks/jobs`, and a name that begins with a slash is
 * used as the path.
 */

import { type CallOptions, limited } from "@quorate/calls";
import { type Chubby, hasReason } from "@quorate/chubby/client";

import { type Keys, textOf } from "../keys.ts";
import type { LockStatus, State } from "../service.ts";

const LOCKS = "/locks/";

export function lockPath(name: string): string {
  return name.startsWith("/") ? name : LOCKS + name;
}

export async function readLocks(cell: Chubby, names: Keys, options?: CallOptions): Promise<readonly LockStatus[]> {
  const all = typeof names === "string" ? [names] : await namesWith(cell, names.prefix, options);
  const locks = await Promise.all(all.map((name) => readLock(cell, name, options).catch(ifMissing)));
  return locks.flat();
}

/**
 * Filters out the files that serve as locks. Their contents belong to the lock holders, so they do not count as the
 * application's keys.
 */
export async function withoutLocks(cell: Chubby, state: State, options?: CallOptions): Promise<State> {
  const entries = state.entries.map(async (entry) => {
    const path = `/${entry.key}`;
    return path.startsWith(LOCKS) && (await cell.lockStatus(path, options)).generation > 0 ? [] : [entry];
  });
  return { ...state, entries: (await Promise.all(entries.map((each) => each.catch(ifMissing)))).flat() };
}

/** Lists the lock names with a prefix. Directories are included, because they can be locked too. */
async function namesWith(cell: Chubby, prefix: string, options?: CallOptions): Promise<readonly string[]> {
  const start = lockPath(prefix);
  const children = await cell.list(start.slice(0, start.lastIndexOf("/")) || "/", options).catch(ifMissing);
  const names: string[] = [];
  for (const { path, isDirectory } of children.filter((child) => child.path.startsWith(start))) {
    const name = prefix + path.slice(start.length);
    names.push(name, ...(isDirectory ? await namesWith(cell, `${name}/`, options) : []));
  }
  return names;
}

/** Returns the lock's status as a list of one item, or an empty list if the lock is free. */
async function readLock(cell: Chubby, name: string, options?: CallOptions): Promise<readonly LockStatus[]> {
  const path = lockPath(name);
  const { mode, generation, holders: sessions, waiting, lockDelayMs } = await cell.lockStatus(path, options);
  if (sessions.length === 0 && lockDelayMs === 0) return [];
  // Read without a session, so that nothing is cached. Before a write, Chubby waits for all caching clients to drop the
  // file, so a crashed reader would hold up the lock holder's next write.
  const file = await limited(options, (limit) => cell.call("get", { path }, limit));
  const value = file.type === "file" ? textOf(Buffer.from(file.contents, "base64")) : "";
  const holders = sessions.map((session) => ({ id: `session ${session}`, token: generation, value }));
  return [{ name, isShared: mode === "shared", holders, waiting }];
}

function ifMissing(error: unknown): readonly never[] {
  if (hasReason(error, "notFound")) return [];
  throw error;
}

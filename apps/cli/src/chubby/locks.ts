/**
 * Chubby's own locks, for `quorate lock` and `quorate elect`. The lock `jobs` is the file `/locks/jobs`, and a name
 * that begins with a slash is used as the path.
 */

import { QuorateError } from "@quorate/calls";
import { Chubby, type ChubbyOptions, hasReason, type HeldLock } from "@quorate/chubby/client";
import type { Keys, LockStatus } from "@quorate/client";

import type { Held, HoldOptions, LockClient } from "../locks/lock-client.ts";

const LOCKS = "/locks/";
/** How long the end of a session may delay the command. */
const CLOSE_MS = 3000;

export function lockPath(name: string): string {
  return name.startsWith("/") ? name : LOCKS + name;
}

export class ChubbyLocks implements LockClient {
  private readonly options: ChubbyOptions;
  /** The client for reads, which opens no session. */
  private readonly reader: Chubby;

  constructor(options: ChubbyOptions) {
    this.options = options;
    this.reader = new Chubby(options);
  }

  async hold<T>(path: string, work: (lock: Held) => Promise<T>, options: HoldOptions): Promise<T> {
    // Each attempt has a session of its own. Ending that session releases the lock, and withdraws a request that is
    // still waiting.
    const cell = new Chubby(this.options);
    try {
      const lock = await acquire(cell, path, options);
      const { value, signal } = options;
      // A jeopardy stops the work, so it counts as a loss even if the session survives it.
      const { signal: held } = lock;
      const isHeld = (): boolean => lock.isHeld && !held.aborted;
      if (!isHeld() || (value !== "" && !(await cell.writeAsHolder(lock, path, value, { signal })))) throw lost(path);
      // Do not start the work if the caller has cancelled. The work gets only the lock's signal, so nothing would stop
      // it.
      signal.throwIfAborted();
      const result = await work({ token: lock.generation, signal: held });
      if (!isHeld()) throw lost(path);
      return result;
    } catch (error) {
      throw hasReason(error, "expired", "invalidHandle") ? lost(path) : error;
    } finally {
      await cell.close({ timeoutMs: CLOSE_MS });
    }
  }

  async locks(names: Keys): Promise<readonly LockStatus[]> {
    const { reader } = this;
    const all = typeof names === "string" ? [names] : await namesWith(reader, names.prefix);
    return (await Promise.all(all.map((path) => readLock(reader, path).catch(ifMissing)))).flat();
  }

  close(): Promise<void> {
    return this.reader.close();
  }
}

async function acquire(cell: Chubby, path: string, options: HoldOptions): Promise<HeldLock> {
  const { shared, ifFree, lockDelayMs, signal } = options;
  const mode = shared ? "shared" : "exclusive";
  // A file in /locks is ephemeral, so that locks with ever new names do not fill the cell. Any other path may be one of
  // the application's files, whose contents must outlast the lock.
  const open = { create: "may", isEphemeral: path.startsWith(LOCKS), lockDelayMs, signal } as const;
  if (!ifFree) return cell.lock(path, { ...open, mode });
  const lock = await (await cell.open(path, open)).tryAcquire({ mode, signal });
  if (lock === undefined) throw new QuorateError("busy", `another process holds ${path}`);
  return lock;
}

/** Lists the paths with a prefix. Directories are included, because they can be locked too. */
async function namesWith(cell: Chubby, prefix: string): Promise<readonly string[]> {
  const children = await cell.list(prefix.slice(0, prefix.lastIndexOf("/")) || "/").catch(ifMissing);
  const paths: string[] = [];
  for (const { path, isDirectory } of children.filter((child) => child.path.startsWith(prefix))) {
    paths.push(path, ...(isDirectory ? await namesWith(cell, `${path}/`) : []));
  }
  return paths;
}

/** Returns the lock's status as a list of one item, or an empty list if the lock is free. */
async function readLock(cell: Chubby, path: string): Promise<readonly LockStatus[]> {
  const { mode, generation, holders: sessions, waiting, lockDelayMs } = await cell.lockStatus(path);
  if (sessions.length === 0 && lockDelayMs === 0) return [];
  // Read without a session, so that nothing is cached. Before a write, Chubby waits for all caching clients to drop the
  // file, so a crashed reader would hold up the lock holder's next write.
  const file = await cell.call("get", { path });
  const value = file.type === "file" ? Buffer.from(file.contents, "base64").toString() : "";
  const holders = sessions.map((session) => ({ id: `session ${session}`, token: generation, value }));
  return [{ name: path, isShared: mode === "shared", permits: 1, holders, waiting }];
}

function lost(path: string): QuorateError {
  return new QuorateError("lost", `the lock ${path} is lost`);
}

function ifMissing(error: unknown): readonly never[] {
  if (hasReason(error, "notFound")) return [];
  throw error;
}

/** Resolves a lock name from the command line to a cluster and a lock in it. */

import { connect, lockPath, type LockStatus, type Quorate } from "@quorate/client";
import { HTTP } from "@quorate/server/settings";

import { locate } from "../chubby/cell.ts";
import { endpointsOf } from "../cluster/endpoints.ts";
import { type ClientFlags, type Target, targetOf } from "../cluster/target.ts";
import { CliError } from "../errors.ts";

export interface NamedLock extends Target {
  /** The lock's name. For Chubby, this is its path within the cell. */
  readonly name: string;
}

/**
 * How long a short command waits for an answer. A long-running command applies this limit only to its first request.
 */
const TIMEOUT_MS = 5000;

export async function findLock(name: string, flags: ClientFlags, isPrefix: boolean = false): Promise<NamedLock> {
  if (name === "" && !isPrefix) throw new CliError({ code: "usage", reason: "the name of a lock cannot be empty" });
  const target = targetOf(flags);
  if (target.protocol !== "chubby") return { ...target, name };
  const cell = await locate(lockPath(name), { ...flags, endpoints: target.url });
  const { endpoints, tls } = endpointsOf(cell.flags, HTTP);
  const options = { ...target.options, ...(tls && { tls }) };
  return { ...target, endpoints, url: `chubby://${endpoints.join(",")}`, options, name: cell.path };
}

/** Runs `work` with a new client that has a short timeout, and closes the client afterwards. */
export async function withClient<T>({ url, options }: Target, work: (q: Quorate) => Promise<T>): Promise<T> {
  const q = connect(url, { ...options, timeoutMs: TIMEOUT_MS });
  try {
    return await work(q);
  } finally {
    await q.close();
  }
}

/** Returns the lock's holders and waiters, or undefined if the lock is free. */
export async function statusOf(lock: NamedLock): Promise<LockStatus | undefined> {
  return (await withClient(lock, (q) => q.locks(lock.name)))[0];
}

/** Formats a sequencer, the proof of holding a lock that `quorate lock check` verifies. */
export function sequencerOf({ protocol, name }: NamedLock, isShared: boolean, token: number): string {
  return `${isShared ? "shared" : "exclusive"}@${token}${protocol === "chubby" ? "" : "/"}${name}`;
}

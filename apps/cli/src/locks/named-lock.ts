/** Resolves a lock name from the command line to a cluster and a lock in it. */

import type { Keys, LockStatus } from "@quorate/client";
import { HTTP } from "@quorate/server/settings";

import { locate } from "../chubby/cell.ts";
import { ChubbyLocks, lockPath } from "../chubby/locks.ts";
import { endpointsOf } from "../cluster/endpoints.ts";
import { type ClientFlags, type Target, targetOf } from "../cluster/target.ts";
import { CliError } from "../errors.ts";
import { libraryLocks, type LockClient } from "./lock-client.ts";

export interface NamedLock extends Target {
  /** The lock's name. For Chubby, this is its path within the cell. */
  readonly name: string;
}

/**
 * How long a short command waits for an answer. A long-running command applies this limit only to its first request.
 */
export const TIMEOUT_MS = 5000;

export async function findLock(name: string, flags: ClientFlags, isPrefix: boolean = false): Promise<NamedLock> {
  if (name === "" && !isPrefix) throw new CliError({ code: "usage", reason: "the name of a lock cannot be empty" });
  const target = targetOf(flags);
  if (target.protocol !== "chubby") return { ...target, name };
  const cell = await locate(lockPath(name), { ...flags, endpoints: target.url });
  const { endpoints, tls } = endpointsOf(cell.flags, HTTP);
  const options = { ...target.options, ...(tls && { tls }) };
  return { ...target, endpoints, url: `chubby://${endpoints.join(",")}`, options, name: cell.path };
}

/** @param timeoutMs - The timeout of each request, if it is not the client's default. */
export function lockClient(target: Target, timeoutMs?: number): LockClient {
  const { protocol, endpoints, options } = target;
  if (protocol !== "chubby") return libraryLocks(target, timeoutMs);
  return new ChubbyLocks({ endpoints, timeoutMs, tls: options.tls, token: options.password });
}

/** Lists locks with a new client that has a short timeout. */
export async function readLocks(target: Target, names: Keys): Promise<readonly LockStatus[]> {
  const client = lockClient(target, TIMEOUT_MS);
  try {
    return await client.locks(names);
  } finally {
    await client.close();
  }
}

/** Returns the lock's holders and waiters, or undefined if the lock is free. */
export async function statusOf(lock: NamedLock): Promise<LockStatus | undefined> {
  return (await readLocks(lock, lock.name))[0];
}

/** Formats a sequencer, the proof of holding a lock that `quorate lock check` verifies. */
export function sequencerOf({ protocol, name }: NamedLock, isShared: boolean, token: number): string {
  return `${isShared ? "shared" : "exclusive"}@${token}${protocol === "chubby" ? "" : "/"}${name}`;
}

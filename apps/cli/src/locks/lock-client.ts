/**
 * What the lock commands need of a service. PostgreSQL, etcd and ZooKeeper get it from the client library, and Chubby
 * from its own client.
 */

import { QuorateError } from "@quorate/calls";
import { connect, type Keys, type Lock, type LockStatus } from "@quorate/client";

import type { Target } from "../cluster/target.ts";

export type Held = Pick<Lock, "token" | "signal">;

export interface HoldOptions {
  readonly ttlMs: number | undefined;
  readonly lockDelayMs: number;
  readonly value: string;
  readonly shared: boolean;
  /** Whether to fail as `busy` instead of waiting. */
  readonly ifFree: boolean;
  /** Cancels the call at any time before the work starts. It does not stop work that is already running. */
  readonly signal: AbortSignal;
}

export interface LockClient {
  /** Runs `work` under a lock, and fails as `Quorate.lock` does. */
  hold<T>(name: string, work: (lock: Held) => Promise<T>, options: HoldOptions): Promise<T>;
  locks(names: Keys): Promise<readonly LockStatus[]>;
  close(): Promise<void>;
}

/** Returns the locks of PostgreSQL, etcd or ZooKeeper. */
export function libraryLocks({ url, options }: Target, timeoutMs: number | undefined): LockClient {
  const q = connect(url, { ...options, timeoutMs });
  return {
    async hold(name, work, { ifFree, ...lockOptions }) {
      if (!ifFree) return q.lock(name, work, lockOptions);
      const tried = await q.tryLock(name, work, lockOptions);
      if (tried.isAcquired) return tried.value;
      throw new QuorateError("busy", `another process holds ${name}`);
    },
    locks: (names) => q.locks(names),
    close: () => q.close(),
  };
}

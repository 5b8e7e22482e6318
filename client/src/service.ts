/** What the client needs of a service that stores keys. The rest of the client is the same on all of them. */

import { QuorateError } from "@quorate/calls";

import type { Entry, Keys } from "./keys.ts";

/** The keys of a range at a moment. */
export interface State {
  /** All changes up to this one are included. */
  readonly revision: number;
  /** In the order of their keys. */
  readonly entries: readonly Entry[];
}

export type KeyChange =
  | { readonly type: "put"; readonly key: string; readonly value: string | Uint8Array }
  | { readonly type: "delete"; readonly keys: Keys };

/** That the last change of a key was at this revision; 0 if it must not exist. */
export interface Condition {
  readonly key: string;
  readonly revision: number;
}

/** A lock that a session holds, as the service recognises it. */
export interface HeldLock {
  /** Higher for each later holder. */
  readonly token: number;
  readonly proof: string;
}

/** Changes that are made together, or not at all. A deletion by prefix is the only change, has no conditions, and spares the keys of locks. */
export interface Commit {
  readonly changes: readonly KeyChange[];
  readonly conditions?: readonly Condition[];
  /** The lock must be held at that moment. */
  readonly place?: HeldLock | undefined;
}

export type Committed =
  /** `deleted`: the number of keys that were deleted. */
  | { readonly type: "committed"; readonly revision: number; readonly deleted: number }
  | { readonly type: "conflict" }
  /** The lock is not held. `isPartial`: some keys with a prefix were deleted before. */
  | { readonly type: "lost"; readonly isPartial?: boolean };

/** The error of a deletion by prefix that has failed after some keys were deleted. */
export function afterPart(error: unknown): unknown {
  const isCertain = error instanceof QuorateError && error.outcome === "never";
  return isCertain ? new QuorateError(error.code, error.message, "unknown") : error;
}

/** A change of a key. */
export interface Change {
  readonly key: string;
  /** As UTF-8; undefined if the key was deleted. */
  readonly value: string | undefined;
  readonly bytes: Uint8Array | undefined;
  /** Changes of one transaction have the same revision. */
  readonly revision: number;
}

/** All changes up to a revision that were not reported before. */
export interface Batch {
  readonly revision: number;
  readonly changes: readonly Change[];
}

export interface FollowOptions {
  /** Reports the changes after this revision. Default: those after the current one. */
  readonly after?: number | undefined;
  /** Whether the process may end meanwhile. */
  readonly isBackground?: boolean;
  readonly signal: AbortSignal;
}

export interface ClusterMember {
  readonly name: string;
  /** Addresses for clients, as URLs. */
  readonly urls: readonly string[];
}

/** Keys that disappear when this process ends or is cut off. It is renewed in the background. */
export interface Lease {
  /** Aborts when the lease ends, or is no longer certain. */
  readonly signal: AbortSignal;
  /** Whether the lease exists for certain. Asks the clock, since the process may have been paused. */
  readonly isCertain: boolean;
  /**
   * Sets a key that disappears with the lease. Returns the revision of the change.
   * @throws QuorateError `lost` if the lease has ended, `refused` if a node rejects the write, or `unavailable`. If its
   *   `outcome` is `unknown`, the key may have been set; it still disappears with the lease.
   * @example
   * await lease.put("servers/web-1", "10.0.0.5:80");
   */
  put(key: string, value: string | Uint8Array): Promise<number>;
  /**
   * Ends the lease and deletes its keys. It never rejects: if no node answers, the keys disappear when the lease expires.
   * @example
   * await lease.end();
   */
  end(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface LockRequest {
  readonly name: string;
  /** Text that others read in the lock. */
  readonly value: string;
  readonly isShared: boolean;
  /** Whether to fail as `busy` instead of waiting. */
  readonly ifFree: boolean;
  /** The lock-delay in seconds. */
  readonly delay: number;
  /** Stops waiting. The result does not matter then. */
  readonly signal: AbortSignal;
}

/** A lock that is in use. */
export interface LockStatus {
  readonly name: string;
  readonly isShared: boolean;
  /** Empty during a lock-delay on Chubby. `id`: the holder's key in the queue, or its session on Chubby. */
  readonly holders: readonly {
    readonly id: string;
    readonly token: number;
    readonly value: string;
  }[];
  /** Number of clients that wait. */
  readonly waiting: number;
}

/** A lease that can hold a lock. Only `end` releases it early: work may still run after the signal has aborted. */
export interface Session extends Lease {
  /**
   * Waits for the lock, behind the sessions that have asked before. The session's signal aborts if the lock is taken away.
   * @throws QuorateError `lost` if the session ends meanwhile
   */
  acquire(request: LockRequest): Promise<HeldLock>;
}

/** All methods throw a QuorateError if the service does not execute them. */
export interface Service {
  /** Whether {@link read} can return the state of an earlier revision. */
  readonly hasSnapshots: boolean;
  /** Whether the servers enforce lock-delays. Otherwise the clients do. */
  readonly hasLockDelay: boolean;
  /** @param revision - The state to read. Default, and without snapshots: the current one. */
  read(keys: Keys, revision?: number): Promise<State>;
  commit(commit: Commit): Promise<Committed>;
  /** @param graceSeconds - The servers keep the session for this much longer than the client relies on it. */
  openSession(ttlSeconds: number, graceSeconds?: number): Promise<Session>;
  locks(names: Keys): Promise<readonly LockStatus[]>;
  /** Reports each change once and in order. The first batch confirms that the watch has begun. */
  watch(keys: Keys, options: FollowOptions): AsyncGenerator<Batch, void, undefined>;
  /**
   * Reports the state of the keys with a prefix, then changes or further states until the signal aborts. After the first
   * one it throws no QuorateError, and the process may end meanwhile, except on Chubby.
   */
  follow(prefix: string, signal: AbortSignal): AsyncGenerator<State | Batch, void, undefined>;
  members(): Promise<readonly ClusterMember[]>;
  /** Succeeds if the cluster serves. No further attempt begins after the signal has aborted, except on Chubby. */
  ping(signal: AbortSignal): Promise<void>;
  /** Calls that wait fail. */
  close(): Promise<void>;
}

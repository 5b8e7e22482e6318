/**
 * The interface between the client and a backend (etcd, ZooKeeper, or a store in PostgreSQL or memory). The rest of the
 * client is the same for all of them.
 */

import type { Limit } from "@quorate/calls";
import type { Mode } from "@quorate/kernel/lock-queue";

import type { Entry, Keys } from "./keys.ts";
import type { LockStatus, Place } from "./queue.ts";
import type { OutageLog } from "./outage-log.ts";

/** The result of reading a key or a prefix. */
export interface State {
  /** The entries include all changes up to this revision. */
  readonly revision: number;
  /** The keys that exist, sorted by key. */
  readonly entries: readonly Entry[];
}

export type KeyChange =
  | { readonly type: "put"; readonly key: string; readonly value: string | Uint8Array }
  | { readonly type: "delete"; readonly keys: Keys };

/** A condition for a commit: the key was last changed at `revision`. Revision 0 means that the key must not exist. */
export interface Condition {
  readonly key: string;
  readonly revision: number;
}

/**
 * Changes that are applied atomically. A deletion by prefix must be the only change and have no conditions, and it
 * leaves the client's own keys alone (own-keys.ts).
 */
export interface Commit {
  readonly changes: readonly KeyChange[];
  readonly conditions?: readonly Condition[];
  /** The locks that must still be held when the changes are applied. */
  readonly places?: readonly Place[] | undefined;
  /**
   * Whether a condition may miss that its key is deleted and created again during the commit. On ZooKeeper, commits in
   * one directory then do not get in each other's way.
   */
  readonly ignoresRecreation?: boolean;
}

export type Committed =
  /** The changes were applied. `deleted` is the number of keys that were deleted. */
  | { readonly type: "committed"; readonly revision: number; readonly deleted: number }
  | { readonly type: "conflict" }
  /** One of the locks is no longer held. */
  | { readonly type: "lost" };

/** A change of a key. */
export interface Change {
  readonly key: string;
  /** The new value decoded as UTF-8, or undefined if the key was deleted. */
  readonly value: string | undefined;
  readonly bytes: Uint8Array | undefined;
  /** The revision of the change. All changes of one transaction have the same revision. */
  readonly revision: number;
}

/** A watch's next changes. With this batch, all changes up to `revision` have been reported. */
export interface Batch {
  readonly revision: number;
  readonly changes: readonly Change[];
}

export interface FollowOptions {
  /** Reports the changes after this revision. The default is the current revision. */
  readonly after?: number | undefined;
  /** Whether the process may exit while the watch is still running. */
  readonly isBackground?: boolean;
  readonly signal: AbortSignal;
  /** Limits the wait until the watch has begun. */
  readonly limit?: Limit | undefined;
}

export interface LiveOptions {
  readonly signal: AbortSignal;
  /** Limits the wait for the first result. */
  readonly limit: Limit | undefined;
  /** Is told of the failures after the first result, and of the reads that succeed. */
  readonly outageLog: OutageLog;
}

export interface ClusterMember {
  readonly name: string;
  /** Addresses for clients, as URLs. */
  readonly urls: readonly string[];
}

/** A request for an entry in a lock's queue, which queue.ts describes. */
export interface LockRequest extends Mode {
  readonly name: string;
  /** Text that other clients can read from the entry. */
  readonly value: string;
  /** Whether to add the entry only if it would hold the lock at once. Such a request always has one permit. */
  readonly ifFree: boolean;
  /** How long the place stays valid without a renewal. */
  readonly ttlSeconds: number;
  /** How much longer the entry stays in the queue after it has expired or was broken, unless it is released. */
  readonly lockDelayMs: number;
}

/** Is told why an attempt has failed, so that a call that runs out of time can give the reason. */
export type OnFailure = (error: unknown) => void;

/** A lease for the application's keys. */
export interface Session {
  /** Aborts when the session ends, or when it may have expired. Only `end` deletes its keys before it expires. */
  readonly signal: AbortSignal;
  /** Whether the session is certainly still valid, according to the clock. */
  readonly isCertain: boolean;
  /** Sets a key that disappears with the session. Returns the revision of the change. */
  put(key: string, value: string | Uint8Array, limit?: Limit): Promise<number>;
  /** Ends the session and deletes its keys. It never rejects: if no node answers, the session expires. */
  end(): Promise<void>;
}

/**
 * A backend that stores keys. Every method throws a QuorateError if the backend does not execute the call. A method
 * that is given a `limit` sends no further request once that limit has been reached.
 */
export interface Backend {
  /** Whether {@link read} can return the state of an earlier revision. */
  readonly hasSnapshots: boolean;
  /**
   * Reads a key or a prefix.
   * @param revision - The revision to read at. The default is the current one, which is also used if the backend has no
   *   snapshots.
   * @throws QuorateError `compacted` if the backend no longer has that revision.
   */
  read(keys: Keys, revision?: number, limit?: Limit): Promise<State>;
  commit(commit: Commit, limit?: Limit): Promise<Committed>;
  /** Opens a session, which the client renews in the background. */
  openSession(ttlSeconds: number, limit?: Limit): Promise<Session>;
  /**
   * Adds an entry at the end of a lock's queue, and keeps renewing it until its place is released. It resolves as soon
   * as the entry exists, whether or not it holds the lock yet. Concurrent requests may join in any order. Nothing that
   * the backend does for a place has to keep the process alive.
   * @returns Undefined if `ifFree` is set and the entry would have had to wait.
   * @throws QuorateError `unavailable` or `lost` if another request may succeed. After any error, the backend sees to
   *   it that no entry stays behind, even if the request reaches a server later.
   */
  enqueue(request: LockRequest, onFailure: OnFailure): Promise<Place | undefined>;
  locks(names: Keys, limit?: Limit): Promise<readonly LockStatus[]>;
  /** Takes a lock from its current holders, and returns their number. Their commits fail from then on. */
  breakLock(name: string, limit?: Limit): Promise<number>;
  /** Reports each change once and in order. The first batch confirms that the watch has begun. */
  watch(keys: Keys, options: FollowOptions): AsyncGenerator<Batch, void, undefined>;
  /**
   * Yields the current keys under a prefix, and then either changes or complete new states, until the signal aborts.
   * After the first result it throws no QuorateError, and no longer keeps the process alive.
   */
  follow(prefix: string, options: LiveOptions): AsyncGenerator<State | Batch, void, undefined>;
  members(limit?: Limit): Promise<readonly ClusterMember[]>;
  /** Succeeds if the cluster is serving requests. It stops retrying once the signal has aborted. */
  ping(signal: AbortSignal): Promise<void>;
  /**
   * Closes the connections, so that pending calls fail. A place that has not been released is neither released nor
   * renewed. It expires, because work may still be running under its lock.
   */
  close(): Promise<void>;
}

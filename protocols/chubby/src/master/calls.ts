/** What clients ask of a master, and its answers. */

import type { CellOp, OpenOp } from "../cell/commands.ts";
import type { HandleEvent } from "../cell/events.ts";
import type { Acl, LockMode } from "../cell/records.ts";
import type { CellResult } from "../cell/results.ts";

/**
 * Renews a session's lease. The master holds the call until it has notices (invalidations and events) to deliver, but
 * answers in time before the lease expires.
 */
export interface KeepAlive {
  readonly type: "keepAlive";
  readonly session: string;
  /** The epoch of the master that the client has talked to so far. */
  readonly epoch: number;
  /**
   * Sequence number of the last invalidation or event from this master that the client has processed. It acknowledges
   * all earlier ones, too.
   */
  readonly seen: number;
  /** How much of its lease the client has left, in milliseconds. If that is little, the master answers at once. */
  readonly leftMs: number;
}

/** Calls that change nothing. `principals` are the client's authenticated names. */
export type Read =
  /** The contents of a file. With a session the client may cache the answer. */
  | { readonly type: "get"; readonly path: string; readonly session: string; readonly principals: readonly string[] }
  | { readonly type: "list"; readonly path: string; readonly principals: readonly string[] }
  | { readonly type: "lock"; readonly path: string }
  | { readonly type: "check"; readonly sequencer: string };

interface OpenCall extends OpenOp {
  /** If given, the call also asks for the file's lock in this mode, and its answer is `requested`. */
  readonly mode?: LockMode | undefined;
}

/** Changes that clients ask for. */
export type Change = Exclude<CellOp, { readonly type: "lead" | "fence" | "elapse" | "open" }> | OpenCall;

export type Call = KeepAlive | Read | Change;

export interface Stat {
  readonly path: string;
  readonly isDirectory: boolean;
  readonly isEphemeral: boolean;
  readonly instance: number;
  readonly contentGeneration: number;
  readonly aclGeneration: number;
  /** CRC-32C of the contents. */
  readonly checksum: number;
  readonly length: number;
  readonly acl: Acl;
}

export type Notice =
  /** A cache invalidation: the file is about to change, so the client must drop it from its cache. */
  { readonly type: "stale"; readonly path: string } | ({ readonly type: "event" } & HandleEvent);

export type Answer =
  | CellResult
  | { readonly type: "begun"; readonly session: string; readonly epoch: number; readonly leaseMs: number }
  /**
   * The answer to a KeepAlive. The lease lasts for `leaseMs` from when the request arrived. `notices` holds cache
   * invalidations and events, and `seen` is the sequence number of the last one.
   */
  | { readonly type: "renewed"; readonly leaseMs: number; readonly notices: readonly Notice[]; readonly seen: number }
  /** There is a new master. The client empties its cache, and repeats the call with the new epoch. */
  | { readonly type: "failover"; readonly epoch: number }
  | {
      readonly type: "file";
      readonly epoch: number;
      readonly isCacheable: boolean;
      /** The file's metadata; undefined if the file does not exist. */
      readonly stat: Stat | undefined;
      readonly contents: Uint8Array;
    }
  /**
   * The answer to an `open` with a `mode`: the handle is open, and `lock` says how far it has got. Unless the lock is
   * held, the client goes on with an `acquire` whose sequence number is 1, to wait or to learn why it was refused.
   */
  | { readonly type: "requested"; readonly instance: number; readonly lock: "none" | "waiting" }
  | { readonly type: "requested"; readonly instance: number; readonly lock: "held"; readonly generation: number }
  | { readonly type: "listing"; readonly children: readonly Stat[] }
  | {
      readonly type: "lock";
      readonly generation: number;
      /** The mode in which the lock is held; undefined if it is free. */
      readonly mode: LockMode | undefined;
      /** The public numbers of the sessions that hold the lock. */
      readonly holders: readonly number[];
      readonly waiting: number;
      /** The running lock-delay, if a holder was lost: how long the lock stays unavailable. Otherwise 0. */
      readonly lockDelayMs: number;
    }
  | { readonly type: "checked"; readonly isValid: boolean }
  /** This node is not the master. The client repeats the call at another node, or later. */
  | { readonly type: "notMaster" }
  /** The master has changed. The command may be executed, now or later: the client repeats it at the next master. */
  | { readonly type: "unknown" }
  /** The call had no effect, because the master is overloaded or a newer call replaced it. */
  | { readonly type: "unavailable" };

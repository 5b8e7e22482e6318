/**
 * The interface of a replicated service: a deterministic function of its commands, in the order of the log (Schneider
 * 1990).
 *
 * A state machine is plain data like a process (kernel K2): no clock, random
 * source or closures. Values that differ between nodes, such as times and random
 * ids, are part of the command. The state is kept in memory, apart from its large
 * `Values`; a restarted or lagging replica is rebuilt from a snapshot.
 */

import type { Codec } from "@quorate/kernel";

import type { ValueRef } from "../values/value-disk.ts";
import type { Values } from "../values/values.ts";
import type { Slices } from "./slices.ts";

/** The position of a command in the log. */
export interface Applied {
  /** Index of the log entry. The commands of one batch share it. */
  readonly index: number;
  /** Milliseconds since 1970 by the clock of the proposing node. Never decreases from one command to the next. */
  readonly timeMs: number;
  /** Term of the log entry, which differs for each leader. Absent for a command that is applied without a log. */
  readonly term?: number;
}

/** How the members and their operator refer to a large value. References cannot serve for that, because they differ between members. */
export interface ValueName {
  /** Identifies the value on every member. It must never stand for other content, so it includes a revision or a checksum. */
  readonly id: string;
  /** Names the value in errors and logs, such as `the value of key "a" at revision 3`. */
  readonly label: string;
}

export interface StateMachine<Result> {
  /** Encodes results, which are kept for clients that retry and are part of snapshots. */
  readonly results: Codec<Result>;

  /**
   * The large values of the current state. Each state has its own, and {@link install} takes those of the sink. A snapshot
   * contains every reference that was not released when it was opened, and is written and read without reading a value:
   * the replica adds them for followers and backups.
   */
  readonly values?: Values;

  /**
   * Names values that the disk has lost, so that the replica can fetch them from other members (replica-S22). The result leaves
   * out values that nothing will read again, and those that the machine has repaired by itself. Without this method and {@link copyValue}, a lost value costs a whole snapshot.
   */
  nameValues?(refs: ReadonlySet<ValueRef>): ReadonlyMap<ValueRef, ValueName>;

  /**
   * Returns the value that another member has named, or undefined if this state does not have it.
   * @throws ValueLost
   */
  copyValue?(id: string): Uint8Array | undefined;

  /**
   * Takes another member's copy of a lost value, if that needs more than the default, `values.replace(ref, bytes)`. It does nothing
   * if `id` is not the name of that value any more.
   */
  restoreValue?(ref: ValueRef, id: string, bytes: Uint8Array): void;

  /**
   * Reads the values that a command may need, without changing the replicated state. The replica calls this before it proposes
   * a command and before it applies one, and waits for the repair of a lost value. A command that meets a lost value halfway
   * cannot be undone, so the replica would have to fetch a whole snapshot.
   *
   * @throws ValueLost, and nothing else: an invalid command needs no values.
   */
  checkCommand?(command: Uint8Array): void;

  /**
   * Approximate size of the state in bytes, without its {@link values}; it may differ between replicas. While it grows, the next checkpoint is
   * delayed by as many bytes of log, until the log is four times the last one. Read once per turn while the log is long.
   */
  readonly sizeBytes?: number;

  /**
   * For a machine that reads its snapshot much faster than its log: the work of all commands so far, as bytes of a snapshot
   * that take as long to read. A checkpoint is due when this has grown by {@link sizeBytes}, so that restarts stay short.
   */
  readonly replayBytes?: number;

  /**
   * For a machine that only queues its commands, and executes them outside the replica: whether its queue is full. The
   * replica then applies no further entry, and slows the cluster down before its own memory grows (replica-S23).
   */
  readonly isBusy?: boolean;

  /**
   * The latest cluster version that this release supports. Default 1. A release that changes the result of a command, the
   * rows of a snapshot or the digest does so by a new command, which needs the next version.
   */
  readonly version?: number;

  /**
   * The cluster version that a command needs; `undefined` if this release does not know the command. Default: 1 for any
   * bytes. A replica rejects a command that the cluster version does not allow, and halts at an unknown one in its log. So
   * the answer must depend neither on the state nor on bytes that only {@link apply} checks, such as a client's request.
   */
  versionOf?(command: Uint8Array): number | undefined;

  /**
   * Applies one command and returns its result. Never throws because of a command: an invalid command has an error as
   * its result, the same on every replica. May keep the command's bytes, but must not change them.
   */
  apply(command: Uint8Array, at: Applied): Result;

  /**
   * Replaces {@link apply} for a replica, if a command can take long. Until its slices are done, the replica applies no other
   * command, serves no read and opens no snapshot. Code that reads the machine without a read must not show a part of it.
   * After {@link install}, the remaining slices are never run.
   */
  applyInSlices?(command: Uint8Array, at: Applied): Result | Slices<Result>;

  /** Lets commands that must not wait for slices, such as renewals of leases, be answered when they are committed. */
  preview?(): Preview<Result>;

  /** Opens a consistent snapshot of the current state, without later commands. Several may be open at a time. */
  snapshot(): SnapshotSource;

  /** Begins to build a state from a snapshot, without changing the current state. */
  receive(): SnapshotSink;

  /** Replaces the current state by one from {@link receive}, after its `finish`. */
  install(state: SnapshotSink): void;

  /**
   * A checksum of the state, below 2^53: equal on all replicas that applied the same commands, whatever their release.
   * Called about once a second, so its cost must not grow with the state.
   */
  digest(): number;
}

/** Receives an unfinished command, and then the commands that will be applied after it. It must not change the state. */
export interface Preview<Result> {
  /** The result that this command will have, if that is certain already. */
  next(command: Uint8Array): Result | undefined;
}

/** Reads a snapshot in pieces of 1 byte to 1 MiB. Plain data. */
export interface SnapshotSource {
  /**
   * False while the snapshot is still being prepared outside the replica, which keeps looking and does not call
   * {@link next} until then (replica-S27). Once it is true, it stays true. Default: true.
   */
  readonly isReady?: boolean;
  /** The next piece, or `undefined` after the last one. */
  next(): Uint8Array | undefined;
  /** Releases the snapshot. Called once, also after the last piece. */
  close(): void;
}

/** Takes the pieces of a snapshot in order. */
export interface SnapshotSink {
  /** The empty values of the new state, if the state machine has `values`. The replica fills them. */
  readonly values?: Values | undefined;
  /** @throws MalformedInput for bytes that no snapshot contains. */
  write(piece: Uint8Array): void;
  /** Called after the last piece. @throws MalformedInput if the snapshot is incomplete. */
  finish?(): void;
  /** Called if the snapshot will never be installed, so that the sink can release what it holds outside of memory. */
  discard?(): void;
}

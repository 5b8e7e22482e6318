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
import type { ExternalState } from "./external-state.ts";
import type { Slices } from "./slices.ts";

/** The position of a command in the log. */
export interface Applied {
  /** Index of the log entry. The commands of one batch share it. */
  readonly index: number;
  /** Milliseconds since 1970 by the clock of the proposing node. Never decreases from one command to the next. */
  readonly timeMs: number;
  /** Term of the log entry, which differs for each leader. Absent for a command that is applied without a log. */
  readonly term?: number;
  /** The cluster version at this entry (replica-S14). Absent for a command that is applied without a log. */
  readonly version?: number;
}

/**
 * The name of a large value, as members and operators use it. A `ValueRef` cannot serve as a name, because references
 * differ between members.
 */
export interface ValueName {
  /**
   * Identifies the value on every member. It must never stand for other content, so it includes a revision or a
   * checksum.
   */
  readonly id: string;
  /** Names the value in errors and logs, such as `the value of key "a" at revision 3`. */
  readonly label: string;
}

export interface StateMachine<Result> {
  /** Encodes results, which are kept for clients that retry and are part of snapshots. */
  readonly results: Codec<Result>;

  /**
   * The large byte strings that the current state keeps on disk. Each state has its own `Values`, so {@link install}
   * must take over those of the new state.
   *
   * The machine's snapshot contains only references to these values: all references that were in use when it was
   * opened. The machine never reads a value to write or load a snapshot. The replica itself adds the values for
   * followers and backups.
   */
  readonly values?: Values;

  /**
   * Returns cluster-wide names for values that the disk has lost, so that the replica can fetch them from other members
   * (replica-S22). Leave out values that will never be read again, and those that the machine has repaired by itself.
   *
   * Without this method and {@link copyValue}, the replica has to fetch a whole snapshot to repair one value.
   */
  nameValues?(refs: ReadonlySet<ValueRef>): ReadonlyMap<ValueRef, ValueName>;

  /**
   * Returns the large value with this `id`, for another member whose disk has lost it. Returns undefined if this state
   * does not have the value.
   * @throws ValueLost
   */
  copyValue?(id: string): Uint8Array | undefined;

  /**
   * Restores a lost value from another member's copy. Implement this only if the default, `values.replace(ref, bytes)`,
   * is not enough. It must do nothing if `id` is no longer that value's name.
   */
  restoreValue?(ref: ValueRef, id: string, bytes: Uint8Array): void;

  /**
   * Reads the large values that a command may need, without changing the replicated state. The replica calls this
   * before it proposes a command, and again before it applies one. If a value is lost, the replica waits for its
   * repair.
   *
   * Without this check, a command could run into the lost value halfway. It cannot be undone then, so the replica would
   * have to fetch a whole snapshot.
   * @throws ValueLost, and nothing else: an invalid command needs no values.
   */
  checkCommand?(command: Uint8Array): void;

  /**
   * Approximate size of the state in bytes, without its {@link values}. It may differ between replicas.
   *
   * The replica uses it to postpone checkpoints while the state is growing. For each byte of growth, it allows one more
   * byte of log, up to four times the size of the last checkpoint. While the log is long, the replica reads this once
   * per turn of the event loop.
   */
  readonly sizeBytes?: number;

  /**
   * A running total of the work of all commands so far. The unit is the time that it takes to load one byte of
   * snapshot. Once the total has grown by {@link sizeBytes}, replaying the log would take longer than loading a
   * snapshot, so the replica writes a checkpoint.
   *
   * Implement this to keep restarts short if the machine loads a snapshot much faster than it replays commands.
   */
  readonly replayBytes?: number;

  /**
   * For a machine that only queues its commands, and executes them outside the replica: whether its queue is full. The
   * replica then applies no further entry, and slows the cluster down before its own memory grows (replica-S23).
   */
  readonly isBusy?: boolean;

  /**
   * Set by a machine that executes its commands outside the replica, to describe that work. Its digests replace those
   * of {@link digest}.
   */
  readonly external?: ExternalState;

  /**
   * The latest cluster version that this release supports. Default 1.
   *
   * All members must behave alike during an upgrade. So a release that changes a command's result, the snapshot's rows
   * or the digest must do so through a new command, which requires the next cluster version.
   */
  readonly version?: number;

  /**
   * Returns the cluster version that a command needs, or `undefined` if this release does not know the command. By
   * default, every command needs version 1.
   *
   * A replica rejects a command that the cluster version does not allow, and halts if its log contains an unknown one.
   * So the answer must not depend on the state. Nor may it depend on parts of the command that only {@link apply}
   * validates, such as a client's request.
   */
  versionOf?(command: Uint8Array): number | undefined;

  /**
   * For a machine that hands out fencing tokens or has watchers. Returns the command with which a cluster begins if it
   * continues from older data (replica-S35). That command must raise the machine's tokens to at least `floor`, which is
   * below 10^15, and make every client that has seen the lost writes read the state again.
   *
   * The command must need only the first cluster version, because it precedes every other one in the new cluster.
   */
  fenceCommand?(floor: number): Uint8Array;

  /**
   * Applies one command and returns its result. Never throws because of a command: an invalid command has an error as
   * its result, the same on every replica. May keep the command's bytes, but must not change them.
   */
  apply(command: Uint8Array, at: Applied): Result;

  /**
   * If a command can take long, the replica calls this instead of {@link apply}, and runs the command in slices. Until
   * they are done, it applies no other command, serves no read and opens no snapshot.
   *
   * Code that accesses the machine without a read request must not expose the half-applied command. After {@link
   * install}, the remaining slices are never run.
   */
  applyInSlices?(command: Uint8Array, at: Applied): Result | Slices<Result>;

  /**
   * Creates an object that predicts the results of queued commands. With it, a command can be answered as soon as it is
   * committed, even while it waits behind a long command. Lease renewals need this.
   */
  preview?(): Preview<Result>;

  /** Opens a consistent snapshot of the current state, without later commands. Several may be open at a time. */
  snapshot(): SnapshotSource;

  /**
   * Begins to build a state from a snapshot, without changing the current state.
   * @param isOwn - Whether the snapshot is this member's own checkpoint, which was taken of this very machine.
   */
  receive(isOwn?: boolean): SnapshotSink;

  /** Replaces the current state by one from {@link receive}, after its `finish`. */
  install(state: SnapshotSink): void;

  /**
   * A checksum of the state, below 2^53: equal on all replicas that applied the same commands, whatever their release.
   * Called about once a second, so its cost must not grow with the state.
   */
  digest(): number;
}

/**
 * Predicts results during a long command. It receives that unfinished command, and then each command that will be
 * applied after it. It must not change the state.
 */
export interface Preview<Result> {
  /** The result that this command will have, if that is certain already. */
  next(command: Uint8Array): Result | undefined;
}

/** Reads a snapshot in pieces of 1 byte to 1 MiB. Like the state machine, it must be plain data. */
export interface SnapshotSource {
  /**
   * False while the snapshot is still being prepared outside the replica. The replica polls this, and does not call
   * {@link next} until it is true (replica-S27). Once true, it stays true. Default: true.
   */
  readonly isReady?: boolean;
  /** The next piece, or `undefined` after the last one. */
  next(): Uint8Array | undefined;
  /** Releases the snapshot. Called once, also after the last piece. */
  close(): void;
}

/** Takes the pieces of a snapshot in order. */
export interface SnapshotSink {
  /**
   * If the state machine keeps large values on disk, this is the new state's `Values`. It starts empty, and the replica
   * fills it.
   */
  readonly values?: Values | undefined;
  /** @throws MalformedInput for bytes that no snapshot contains. */
  write(piece: Uint8Array): void;
  /** Called after the last piece. @throws MalformedInput if the snapshot is incomplete. */
  finish?(): void;
  /** Called if the snapshot will never be installed, so that the sink can release what it holds outside of memory. */
  discard?(): void;
}

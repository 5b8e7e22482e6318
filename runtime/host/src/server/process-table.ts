/**
 * Holds a node's processes under the ids that mark their records and messages.
 *
 * A process that fails is suspended: it takes no more steps, but its records are kept. A new process with the same id
 * can then recover from them while the rest of the node keeps running.
 */

import type { AdmissionStatus } from "@quorate/consensus/admission";
import type { Logger } from "@quorate/net/logging";
import type { Wal } from "@quorate/storage";

import { NON_MEMBER } from "../core/hosted-admission.ts";
import type { Hosted } from "../core/hosted-process.ts";
import { UnusedGroups } from "../core/group/quiet-groups.ts";
import type { NodeGroup } from "../core/group/node-group.ts";

/** Stored data for which no process was added before the start. */
export interface UnservedData {
  /** The ids under which it is stored. */
  readonly ids: readonly number[];
  /** The groups that were added, and would begin without data. */
  readonly empty: readonly Pick<NodeGroup, "id" | "name">[];
}

export class ProcessTable {
  readonly hosted: Map<number, Hosted> = new Map();
  /**
   * The replicated groups by id. A suspended group stays here until it is replaced, because the node still needs its
   * member list.
   */
  readonly groups: Map<number, NodeGroup> = new Map();
  /**
   * Ids that no new process may use. They belong to groups that have records in the log
   * but were not added before the node started.
   */
  private readonly taken = new Set<number>();
  private readonly suspended = new Set<number>();
  /** Resolves when all processes that were stopped or suspended have closed their files. */
  private closing: Promise<unknown> = Promise.resolve();
  private readonly unused = new UnusedGroups();
  /** Ids of the groups that had records in the log at startup. */
  readonly recordedGroups: Set<number> = new Set();
  private readonly status: () => AdmissionStatus | undefined;
  /** The groups that cannot start until the admission process lets them, each mapped to its group id. */
  private readonly deferred = new Map<Hosted, number>();
  /** The groups that {@link replayGroups} has started. */
  private readonly replaying = new Set<Hosted>();

  /** @param status - Returns the admission process's latest output, which lists the groups that may start. */
  constructor(status: () => AdmissionStatus | undefined) {
    this.status = status;
  }

  /** What the log's records have shown at startup. */
  get unserved(): UnservedData {
    return { ids: [...this.taken], empty: [...this.groups.values()].filter(({ id }) => !this.recordedGroups.has(id)) };
  }

  isFree(id: number): boolean {
    return !this.hosted.has(id) && !this.taken.has(id);
  }

  /**
   * Adds a process, and returns whether it can start now. If it replaces a suspended process, it must wait for {@link
   * resume}.
   */
  add(id: number, hosted: Hosted, group: NodeGroup | undefined): boolean {
    this.hosted.set(id, hosted);
    if (group !== undefined) this.groups.set(id, group);
    return !this.suspended.has(id);
  }

  /** Starts a process, or defers the start of a group until {@link startAdmitted}. */
  start(id: number): void {
    const hosted = this.hosted.get(id)!;
    if (!this.groups.has(id)) return hosted.start();
    hosted.defer();
    this.deferred.set(hosted, id);
    this.startAdmitted();
  }

  /** Starts the deferred groups that have been admitted. */
  startAdmitted(): void {
    const status = this.status();
    for (const [hosted, id] of this.deferred) {
      const admitted = status?.groups.find(({ group }) => group === id);
      if (admitted === undefined) continue;
      this.deferred.delete(hosted);
      hosted.start(status!.diskId, admitted);
    }
  }

  /** Starts the groups that have data as non-members, so that they only replay their logs. */
  replayGroups(): void {
    for (const [id, hosted] of this.hosted) {
      if (!this.recordedGroups.has(id)) continue;
      this.replaying.add(hosted);
      hosted.start(NON_MEMBER);
    }
  }

  /** Stops all processes except the groups that only replay their logs. */
  stopParticipants(): void {
    for (const hosted of this.hosted.values()) if (!this.replaying.has(hosted)) hosted.stop();
  }

  /** Passes a record to its process while the log is being read at startup. */
  recover(id: number, record: Uint8Array): void {
    const hosted = this.hosted.get(id);
    if (hosted === undefined || this.groups.has(id)) this.recordedGroups.add(id);
    if (hosted !== undefined) return hosted.recover(record);
    // Drop the record if its process failed partway through recovery. Records without a process are normally rewritten
    // as a checkpoint, but this checkpoint would lack the records that the process has already consumed.
    if (this.suspended.has(id)) return;
    this.taken.add(id);
    this.unused.recover(id, record);
  }

  /**
   * Waits until all processes have read their log records. Records that belong to no hosted process are then rewritten
   * as checkpoints.
   */
  async recovered(wal: Wal, logger: Logger): Promise<void> {
    await Promise.all(Array.from(this.hosted.values(), async (each) => each.recovered?.()));
    this.unused.keep(wal, logger);
  }

  suspend(id: number, wal: Wal | undefined): void {
    const hosted = this.hosted.get(id);
    if (hosted === undefined) return;
    const group = this.groups.get(id);
    if (group !== undefined) group.isStopped = true;
    this.hosted.delete(id);
    this.suspended.add(id);
    // Abandon any checkpoint in progress, because a failed process's state may be invalid.
    wal?.abandonCheckpoints(id);
    this.end(hosted);
  }

  /** Stops all processes. Resolves when their files are closed. */
  async close(): Promise<void> {
    for (const hosted of this.hosted.values()) this.end(hosted);
    await this.closing;
  }

  private end(hosted: Hosted): void {
    this.deferred.delete(hosted);
    hosted.stop();
    this.closing = Promise.all([this.closing, hosted.close()]);
  }

  /** Recovers and starts the processes that have replaced suspended ones with these ids. */
  async resume(ids: readonly number[], wal: Wal): Promise<void> {
    const waiting = new Map([...this.hosted].filter(([id]) => ids.includes(id) && this.suspended.has(id)));
    if (waiting.size === 0) return;
    await this.closing;
    await wal.replay(new Set(waiting.keys()), (id, record) => waiting.get(id)!.recover(record));
    for (const [id, hosted] of waiting) {
      await hosted.recovered?.();
      // Skip the process if it was suspended again while it recovered.
      if (this.hosted.get(id) !== hosted) continue;
      this.suspended.delete(id);
      this.start(id);
    }
  }
}

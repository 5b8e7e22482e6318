/**
 * The processes of a node, by their ids in the log and in messages. One that fails is suspended: it takes no steps and
 * keeps its records, from which another process with its id can resume while the rest of the node runs.
 */

import type { NodeId } from "@quorate/kernel";
import type { Logger } from "@quorate/net/logging";
import type { Wal } from "@quorate/storage";

import type { Hosted } from "./hosted-process.ts";
import { UnusedGroups } from "./group/quiet-groups.ts";
import type { NodeGroup } from "./group/node-group.ts";

export class ProcessTable {
  readonly hosted: Map<number, Hosted> = new Map();
  /** A suspended group stays until it is replaced, since it lists the members. */
  readonly groups: Map<number, NodeGroup> = new Map();
  /** Ids that cannot be used: those of closed groups, and of groups in the log that were not added before the start. */
  private readonly taken = new Set<number>();
  private readonly suspended = new Set<number>();
  /** Resolves when all processes that were removed or suspended have closed their files. */
  private closing: Promise<unknown> = Promise.resolve();
  private readonly unused = new UnusedGroups();
  /** Ids of the groups of which the log had records at the start. In all others, this disk has never voted. */
  readonly recordedGroups: Set<number> = new Set();
  private readonly diskIdIn: (group: number) => NodeId | undefined;
  /** Groups that wait for the id of this node's disk. */
  private readonly deferred = new Map<Hosted, number>();

  /** @param diskIdIn - Returns the id of this node's disk in a group, which cannot start while that is undefined. */
  constructor(diskIdIn: (group: number) => NodeId | undefined) {
    this.diskIdIn = diskIdIn;
  }

  isFree(id: number): boolean {
    return !this.hosted.has(id) && !this.taken.has(id);
  }

  /** Returns whether the process can start, which one in place of a suspended process cannot before {@link resume}. */
  add(id: number, hosted: Hosted, group: NodeGroup | undefined): boolean {
    this.hosted.set(id, hosted);
    if (group !== undefined) this.groups.set(id, group);
    return !this.suspended.has(id);
  }

  /** Starts a process, or defers the start of a group until {@link startAdmitted}. */
  start(id: number): void {
    const hosted = this.hosted.get(id)!;
    if (!this.groups.has(id)) return hosted.start();
    const diskId = this.diskIdIn(id);
    if (diskId !== undefined) return hosted.start(diskId);
    hosted.defer();
    this.deferred.set(hosted, id);
  }

  /** Starts the deferred groups in which the id of this node's disk is known by now. */
  startAdmitted(): void {
    for (const [hosted, id] of this.deferred) {
      const diskId = this.diskIdIn(id);
      if (diskId === undefined) continue;
      this.deferred.delete(hosted);
      hosted.start(diskId);
    }
  }

  /** Removes a process for good. */
  remove(id: number): void {
    const hosted = this.hosted.get(id);
    if (hosted !== undefined) this.end(hosted);
    this.hosted.delete(id);
    this.groups.delete(id);
    this.taken.add(id);
  }

  /** Passes a record to its process, when the log is opened. */
  recover(id: number, record: Uint8Array): void {
    const hosted = this.hosted.get(id);
    if (hosted === undefined || this.groups.has(id)) this.recordedGroups.add(id);
    if (hosted !== undefined) return hosted.recover(record);
    // Its earlier records have gone to the process, so the rest must not become a checkpoint.
    if (this.suspended.has(id)) return;
    this.taken.add(id);
    this.unused.recover(id, record);
  }

  /** Ends the recovery of all processes. */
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
    // The state may be invalid.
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
    const waiting = new Map(
      [...this.hosted].filter(([id]) => ids.includes(id) && this.suspended.has(id)),
    );
    if (waiting.size === 0) return;
    await this.closing;
    await wal.replay(new Set(waiting.keys()), (id, record) => waiting.get(id)!.recover(record));
    for (const [id, hosted] of waiting) {
      await hosted.recovered?.();
      // It may have been suspended again.
      if (this.hosted.get(id) !== hosted) continue;
      this.suspended.delete(id);
      this.start(id);
    }
  }
}

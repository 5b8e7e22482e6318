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
  /** Whether the log had a record of a group at the start. Without one, this disk has never voted. */
  hasGroupRecords = false;
  /** The id of this node's disk in the groups. They do not start before it is known. */
  private diskId: NodeId | undefined;
  private readonly deferred = new Set<Hosted>();

  isFree(id: number): boolean {
    return !this.hosted.has(id) && !this.taken.has(id);
  }

  /** Returns whether the process can start, which one in place of a suspended process cannot before {@link resume}. */
  add(id: number, hosted: Hosted, group: NodeGroup | undefined): boolean {
    this.hosted.set(id, hosted);
    if (group !== undefined) this.groups.set(id, group);
    return !this.suspended.has(id);
  }

  /** Starts a process, or defers the start of a group until {@link admit}. */
  start(id: number): void {
    const hosted = this.hosted.get(id)!;
    if (!this.groups.has(id)) return hosted.start();
    if (this.diskId !== undefined) return hosted.start(this.diskId);
    hosted.defer();
    this.deferred.add(hosted);
  }

  /** Sets the id of this node's disk, and starts the groups that have waited for it. */
  admit(diskId: NodeId): void {
    this.diskId = diskId;
    for (const hosted of this.deferred) hosted.start(diskId);
    this.deferred.clear();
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
    this.hasGroupRecords ||= hosted === undefined || this.groups.has(id);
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

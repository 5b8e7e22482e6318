/**
 * Simulates disks that are rolled back to an older copy. Nodes can detect a rollback, because they remember the latest
 * log position that they have seen of each other's disks. They refuse to exchange messages with a node whose disk is
 * now behind that position (kernel K21). The driver enforces this rule, and a planted bug can disable it.
 */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";

import type { DiskCopy, DiskState } from "./disk.ts";
import type { Host } from "./host.ts";

export class OldCopies<V extends Vocabulary, P extends Process<V>> {
  private readonly hosts: ReadonlyMap<NodeId, Host<V, P>>;
  private readonly isChecked: boolean;
  private readonly copies: Map<NodeId, DiskCopy<V["Record"]>> = new Map();
  /**
   * What each node last saw of the other nodes' disks. The outer key is the observing node, and the inner key the
   * disk's owner.
   */
  private readonly seen: Map<NodeId, Map<NodeId, DiskState>> = new Map();
  /** For each node whose disk was rolled back, a process recovered from the disk's content just before the rollback. */
  private readonly replaced: Map<NodeId, P> = new Map();

  /** @param isChecked - Whether nodes refuse to talk to a node whose disk was rolled back. */
  constructor(hosts: ReadonlyMap<NodeId, Host<V, P>>, isChecked: boolean) {
    this.hosts = hosts;
    this.isChecked = isChecked;
  }

  /** Copies the durable state of a node's disk. */
  take(node: NodeId): void {
    this.copies.set(node, this.hosts.get(node)!.disk.copy());
  }

  /**
   * Returns whether all other nodes could detect a rollback to this node's saved copy, because each has seen the disk
   * at a later position.
   */
  isOutdated(node: NodeId): boolean {
    const copy = this.copies.get(node);
    if (copy === undefined) return false;
    const next = { starts: copy.starts + 1, start: "", position: copy.durable };
    return [...this.hosts.keys()].every((other) => {
      const seen = this.seen.get(other)?.get(node);
      return other === node || (seen !== undefined && isRolledBack(next, seen));
    });
  }

  /**
   * Rolls a stopped node's disk back to its saved copy. This does nothing unless all other nodes can detect that the
   * copy is outdated, because the protocol cannot tolerate an undetected rollback.
   */
  restore(node: NodeId): void {
    const { process, disk, recovery } = this.hosts.get(node)!;
    if (process !== undefined || !this.isOutdated(node)) return;
    if (!this.replaced.has(node)) this.replaced.set(node, recovery.process);
    disk.restore(this.copies.get(node)!);
  }

  /**
   * Returns a process recovered from what a node's disk held just before its rollback, or `undefined` if the disk was
   * not rolled back.
   */
  replacedProcess(node: NodeId): P | undefined {
    return this.replaced.get(node);
  }

  /** Whether a node runs on an older copy of its disk. */
  isRestored(node: NodeId): boolean {
    return this.replaced.has(node);
  }

  /**
   * Whether `to` accepts a message from `from`, which it does not if a disk rollback is detected. If it accepts, it
   * records the log position of the sender's disk.
   */
  connects(from: NodeId, to: NodeId): boolean {
    if (this.copies.size === 0 || from === to) return true;
    if (this.isChecked && (this.refuses(from, to) || this.refuses(to, from))) return false;
    const { disk } = this.hosts.get(from)!;
    const seen = this.seen.get(to) ?? new Map<NodeId, DiskState>();
    this.seen.set(to, seen.set(from, { ...disk.state, position: disk.durable }));
    return true;
  }

  private refuses(observer: NodeId, node: NodeId): boolean {
    const seen = this.seen.get(observer)?.get(node);
    return seen !== undefined && isRolledBack(this.hosts.get(node)!.disk.state, seen);
  }
}

/** Whether a disk lacks something that another node has `seen` on it. */
function isRolledBack(disk: DiskState, seen: DiskState): boolean {
  if (disk.starts === seen.starts) return disk.start !== seen.start;
  return disk.starts < seen.starts || disk.position < seen.position;
}

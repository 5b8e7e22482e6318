/**
 * The state of the network: cut links, partitions and delayed nodes. Each direction of a link is
 * separate, which allows one-way faults.
 */

import { Bandwidth } from "./bandwidth.ts";
import { LOST } from "./choices.ts";

/**
 * A partition separates a group of nodes from the rest. It may block messages into the group, out of the group, or
 * both.
 */
export type Way = "both" | "in" | "out";
export const WAYS: readonly string[] = ["both", "in", "out"] satisfies Way[];

interface Partition {
  /** The group of nodes that the partition separates. */
  readonly side: ReadonlySet<number>;
  readonly way: Way;
}

export class Network {
  private readonly severed: Set<number> = new Set();
  private partitions: Partition[] = [];
  /**
   * For each node whose messages are being held back, the time at which they are released. Both its incoming and its
   * outgoing messages are held.
   */
  private readonly clogs: Map<number, number> = new Map();
  /** Number of messages in flight on each link. Only maintained if links have a capacity. */
  private readonly inFlight: Map<number, number> = new Map();
  private readonly bandwidth: Bandwidth | undefined;

  /** @param bytesPerMs - The bandwidth of each directed link, or 0 for no limit. */
  constructor(bytesPerMs: number) {
    this.bandwidth = bytesPerMs > 0 ? new Bandwidth(bytesPerMs) : undefined;
  }

  get isLimited(): boolean {
    return this.bandwidth !== undefined;
  }

  /**
   * Returns a message's total delay: its latency plus the time that the link's bandwidth adds. A latency of {@link
   * LOST} stays as it is.
   */
  delay(from: number, to: number, message: unknown, isUrgent: boolean, now: number, latencyMs: number): number {
    if (this.bandwidth === undefined || latencyMs === LOST) return latencyMs;
    return this.bandwidth.delay(linkOf(from, to), message, isUrgent, now, latencyMs);
  }

  bytesOn(from: number, to: number): number {
    return this.bandwidth?.bytesOn(linkOf(from, to)) ?? 0;
  }

  sever(from: number, to: number): void {
    this.severed.add(linkOf(from, to));
  }

  mend(from: number, to: number): void {
    this.severed.delete(linkOf(from, to));
  }

  partition(side: Iterable<number>, way: Way): void {
    this.partitions.push({ side: new Set(side), way });
  }

  /**
   * Removes all partitions and restores all cut links. Messages that are being held back still wait until their time.
   */
  heal(): void {
    this.severed.clear();
    this.partitions = [];
  }

  unclog(): void {
    this.clogs.clear();
  }

  clog(node: number, until: number): void {
    this.clogs.set(node, until);
  }

  blocks(from: number, to: number): boolean {
    if (this.severed.size > 0 && this.severed.has(linkOf(from, to))) return true;
    for (const { side, way } of this.partitions) {
      if (side.has(from) === side.has(to)) continue;
      if (way === "both" || (way === "out") === side.has(from)) return true;
    }
    return false;
  }

  /** The earliest arrival time of a message that is sent now. */
  opensAt(from: number, to: number): number {
    if (this.clogs.size === 0) return 0;
    return Math.max(this.clogs.get(from) ?? 0, this.clogs.get(to) ?? 0);
  }

  isFull(from: number, to: number, capacity: number): boolean {
    return (this.inFlight.get(linkOf(from, to)) ?? 0) >= capacity;
  }

  departs(from: number, to: number): void {
    const link = linkOf(from, to);
    this.inFlight.set(link, (this.inFlight.get(link) ?? 0) + 1);
  }

  arrives(from: number, to: number): void {
    const link = linkOf(from, to);
    const left = (this.inFlight.get(link) ?? 0) - 1;
    // Delete counts of 0 to save memory, because a cluster of ten thousand nodes has very many links.
    if (left > 0) this.inFlight.set(link, left);
    else this.inFlight.delete(link);
  }
}

/** Numbers a directed link. The number does not depend on the cluster's size, because nodes may be added later. */
function linkOf(from: number, to: number): number {
  return from * 0x1_0000 + to;
}

/**
 * The state of the network: cut links, partitions and delayed nodes. Each direction of a link is
 * separate, which allows one-way faults.
 */

import { Bandwidth } from "./bandwidth.ts";
import { LOST } from "./choices.ts";

/** The direction in which a partition blocks messages, from the view of its side: into it, out of it, or both. */
export type Way = "both" | "in" | "out";

interface Partition {
  /** 1 for the nodes on the side. */
  readonly side: Uint8Array;
  readonly way: Way;
}

export class Network {
  private readonly size: number;
  private readonly severed: Set<number> = new Set();
  private partitions: Partition[] = [];
  /** For each node, the time before which no message from or to it arrives. */
  private readonly clogs: Map<number, number> = new Map();
  /** Number of messages in flight on each link. Only maintained if links have a capacity. */
  private readonly inFlight: Map<number, number> = new Map();
  private readonly bandwidth: Bandwidth | undefined;

  /** @param bytesPerMs - Of each directed link; 0: no limit. */
  constructor(size: number, bytesPerMs: number) {
    this.size = size;
    this.bandwidth = bytesPerMs > 0 ? new Bandwidth(bytesPerMs) : undefined;
  }

  get isLimited(): boolean {
    return this.bandwidth !== undefined;
  }

  /** Adds the time that a message needs because of the bandwidth to its latency, unless that is {@link LOST}. */
  delay(
    from: number,
    to: number,
    message: unknown,
    isUrgent: boolean,
    now: number,
    latencyMs: number,
  ): number {
    if (this.bandwidth === undefined || latencyMs === LOST) return latencyMs;
    return this.bandwidth.delay(from * this.size + to, message, isUrgent, now, latencyMs);
  }

  bytesOn(from: number, to: number): number {
    return this.bandwidth?.bytesOn(from * this.size + to) ?? 0;
  }

  sever(from: number, to: number): void {
    this.severed.add(from * this.size + to);
  }

  mend(from: number, to: number): void {
    this.severed.delete(from * this.size + to);
  }

  partition(side: Iterable<number>, way: Way): void {
    const marked = new Uint8Array(this.size);
    for (const node of side) marked[node] = 1;
    this.partitions.push({ side: marked, way });
  }

  /** Ends partitions and cuts. Delays end by themselves. */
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
    if (this.severed.size > 0 && this.severed.has(from * this.size + to)) return true;
    for (const { side, way } of this.partitions) {
      if (side[from] === side[to]) continue;
      if (way === "both" || (way === "out") === (side[from] === 1)) return true;
    }
    return false;
  }

  /** The earliest arrival time of a message that is sent now. */
  opensAt(from: number, to: number): number {
    if (this.clogs.size === 0) return 0;
    return Math.max(this.clogs.get(from) ?? 0, this.clogs.get(to) ?? 0);
  }

  isFull(from: number, to: number, capacity: number): boolean {
    return (this.inFlight.get(from * this.size + to) ?? 0) >= capacity;
  }

  departs(from: number, to: number): void {
    const link = from * this.size + to;
    this.inFlight.set(link, (this.inFlight.get(link) ?? 0) + 1);
  }

  arrives(from: number, to: number): void {
    const link = from * this.size + to;
    const left = (this.inFlight.get(link) ?? 0) - 1;
    // Entries of 0 are deleted, since ten thousand nodes have many links.
    if (left > 0) this.inFlight.set(link, left);
    else this.inFlight.delete(link);
  }
}

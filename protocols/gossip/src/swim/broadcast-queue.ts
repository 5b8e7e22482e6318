/**
 * A queue of messages to gossip. Each message is sent in a limited number of packets (SWIM §4.1; memberlist's
 * TransmitLimitedQueue), and replaces any queued message with the same key.
 *
 * Messages that were sent the fewest times go first, so that new ones spread before old ones are repeated. On a tie,
 * the longest goes first, because shorter ones can still fill the rest of the packet. If that ties too, the newest goes
 * first.
 */

import type { Part } from "./messages.ts";

interface Broadcast {
  readonly key: string;
  readonly order: number;
  readonly bytes: number;
  readonly part: Part;
}

/** Bytes that a compound packet needs for each part besides the part itself. */
export const PART_OVERHEAD = 2;

/** Size in bytes of the shortest message that a packet can carry. */
const MIN_BYTES = 12;

export class BroadcastQueue {
  /**
   * The queued messages in tiers: tier n holds those that have been transmitted n times. The last entry of each tier is
   * the next one to send.
   */
  private readonly tiers: Broadcast[][] = [];
  private readonly byKey: Map<string, Broadcast> = new Map();
  private order = 0;

  get size(): number {
    return this.byKey.size;
  }

  has(key: string): boolean {
    return this.byKey.has(key);
  }

  put(key: string, part: Part, bytes: number): void {
    this.remove(key);
    const broadcast = Object.freeze({ key, order: this.order++, bytes, part });
    this.byKey.set(key, broadcast);
    this.insert(0, broadcast);
  }

  remove(key: string): void {
    const broadcast = this.byKey.get(key);
    if (broadcast === undefined) return;
    this.byKey.delete(key);
    // Search for its tier, because recording that at each transmission would cost far more than these rare searches.
    for (const entries of this.tiers) {
      const at = countUpTo(entries, entries.length, broadcast.bytes, broadcast.order) - 1;
      if (entries[at]?.order === broadcast.order) return void entries.splice(at, 1);
    }
  }

  /** Drops the messages with the most transmissions until `max` are left. Returns how many it dropped. */
  prune(max: number): number {
    const excess = Math.max(0, this.size - max);
    for (let tier = this.tiers.length - 1; tier >= 0 && this.size > max; tier--) {
      for (const broadcast of this.tiers[tier]!.splice(0, this.size - max)) this.byKey.delete(broadcast.key);
    }
    return excess;
  }

  /**
   * Adds queued messages to the parts of a packet.
   * @param budget - Free bytes in the packet.
   * @param limit - Number of transmissions after which a message leaves the queue.
   * @param partsMax - Maximum number of parts that `into` may have afterwards.
   * @returns The bytes that are still free.
   */
  take(into: Part[], budget: number, limit: number, partsMax: number): number {
    if (this.size === 0) return budget;
    let left = budget;
    const again: [tier: number, broadcast: Broadcast][] = [];
    for (const [tier, entries] of this.tiers.entries()) {
      if (left < MIN_BYTES + PART_OVERHEAD || into.length >= partsMax) break;
      let end = countUpTo(entries, entries.length, left - PART_OVERHEAD, Infinity);
      while (end > 0 && into.length < partsMax) {
        const [broadcast] = entries.splice(end - 1, 1);
        into.push(broadcast!.part);
        left -= broadcast!.bytes + PART_OVERHEAD;
        if (tier + 1 < limit) again.push([tier + 1, broadcast!]);
        else this.byKey.delete(broadcast!.key);
        end = countUpTo(entries, end - 1, left - PART_OVERHEAD, Infinity);
      }
    }
    // They were taken from the ends of their tiers, so in reverse order most of them can be appended to the next ones.
    for (const [tier, broadcast] of again.toReversed()) this.insert(tier, broadcast);
    return left;
  }

  private insert(tier: number, broadcast: Broadcast): void {
    while (this.tiers.length <= tier) this.tiers.push([]);
    const entries = this.tiers[tier]!;
    const at = countUpTo(entries, entries.length, broadcast.bytes, broadcast.order);
    if (at === entries.length) entries.push(broadcast);
    else entries.splice(at, 0, broadcast);
  }
}

/**
 * Finds by binary search where an entry with the length `bytes` and the sequence number `order` belongs among the first
 * `end` entries. Entries are sorted by length, and those of equal length from oldest to newest.
 */
function countUpTo(entries: readonly Broadcast[], end: number, bytes: number, order: number): number {
  let low = 0;
  let high = end;
  // The search begins with the last entry, because the answer is usually `end`.
  for (let middle = end - 1; low < high; middle = (low + high) >> 1) {
    const entry = entries[middle]!;
    if (entry.bytes < bytes || (entry.bytes === bytes && entry.order <= order)) low = middle + 1;
    else high = middle;
  }
  return low;
}

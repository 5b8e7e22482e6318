/**
 * Tracks the locks that clients implement on top of a key-value store. Each client adds an entry to a lock's queue, and
 * the oldest entry holds the lock. If that entry is a shared (read) lock, the shared entries directly behind it hold
 * the lock too. An entry of our client's semaphore names its number of permits, and that many entries hold it.
 *
 * The state machines report these entries as they come and go, so listing the locks needs no search.
 */

import { LISTED_PARTICIPANTS } from "./lock-page.ts";
import type { Lock, Participant } from "./responses.ts";

interface Queue {
  /** Maps each holder or waiter of the lock to its sequence number. Smaller numbers are older. */
  entries: Map<string, number>;
  /** The highest sequence number in `entries`, as long as that map is sorted. Infinity if it needs sorting. */
  last: number;
}

const PERMITS = /(?:^|\/)permits-(\d+)-[^/]*$/;

export class LockQueues {
  private readonly queues: Map<string, Queue> = new Map();

  enter(lock: string, entry: string, order: number): void {
    let queue = this.queues.get(lock);
    if (queue === undefined) this.queues.set(lock, (queue = { entries: new Map(), last: order }));
    queue.entries.set(entry, order);
    // Entries can arrive out of order: snapshots list them in any order, and an entry whose value changes is entered
    // again.
    queue.last = order < queue.last ? Infinity : order;
  }

  leave(lock: string, entry: string): void {
    const queue = this.queues.get(lock);
    if (queue === undefined) return;
    queue.entries.delete(entry);
    if (queue.entries.size === 0) this.queues.delete(lock);
  }

  /** The names of the locks that are currently held. */
  names(): Iterable<string> {
    return this.queues.keys();
  }

  /** Describes a lock from {@link names}, with its oldest participants. */
  describe(name: string, isShared: (entry: string) => boolean, participantOf: (entry: string) => Participant): Lock {
    const queue = this.queues.get(name)!;
    if (queue.last === Infinity) {
      const sorted = [...queue.entries].toSorted((a, b) => a[1] - b[1]);
      queue.entries = new Map(sorted);
      queue.last = sorted.at(-1)![1];
    }
    const first: string[] = [];
    for (const entry of queue.entries.keys()) if (first.push(entry) === LISTED_PARTICIPANTS) break;
    const exclusive = first.findIndex((entry) => !isShared(entry));
    const permits = Number(PERMITS.exec(first[0]!)?.[1] ?? 1);
    const held = exclusive < 0 ? first.length : Math.max(permits, exclusive);
    return {
      name,
      mode: exclusive === 0 && permits === 1 ? "exclusive" : "shared",
      holders: first.slice(0, held).map(participantOf),
      waiters: first.slice(held).map(participantOf),
      more: queue.entries.size - first.length,
    };
  }
}

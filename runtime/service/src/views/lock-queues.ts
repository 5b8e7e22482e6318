/**
 * Tracks the locks that clients implement on top of a key-value store. Each client adds an entry to a lock's queue.
 * Which entries hold the lock is decided by `holdersIn`, the rule that our client follows too.
 *
 * The state machines report these entries as they come and go, so listing the locks needs no search.
 */

import { holdersIn, type Mode } from "@quorate/kernel/lock-queue";

import { LISTED_PARTICIPANTS } from "./lock-page.ts";
import type { Lock, Participant } from "./responses.ts";

interface Queue {
  /** Maps each holder or waiter of the lock to its sequence number. Smaller numbers are older. */
  entries: Map<string, number>;
  /** The highest sequence number in `entries`, as long as that map is sorted. Infinity if it needs sorting. */
  last: number;
}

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
  describe(name: string, modeOf: (entry: string) => Mode, participantOf: (entry: string) => Participant): Lock {
    const queue = this.queues.get(name)!;
    if (queue.last === Infinity) {
      const sorted = [...queue.entries].toSorted((a, b) => a[1] - b[1]);
      queue.entries = new Map(sorted);
      queue.last = sorted.at(-1)![1];
    }
    const oldest = queue.entries.keys().take(LISTED_PARTICIPANTS);
    const first = Array.from(oldest, (entry) => ({ ...modeOf(entry), entry }));
    const holders = holdersIn(first);
    return {
      name,
      mode: first[0]!.isShared || first[0]!.permits !== 1 ? "shared" : "exclusive",
      holders: holders.map(({ entry }) => participantOf(entry)),
      waiters: first.filter((each) => !holders.includes(each)).map(({ entry }) => participantOf(entry)),
      more: queue.entries.size - first.length,
    };
  }
}

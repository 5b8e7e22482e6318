/**
 * The locks that clients of a key-value store build from its data: each participant adds an entry to the queue of the
 * lock, and the oldest entry holds it. State machines report these entries, so listing the locks needs no search.
 */

/** A held lock, for the status of a node. */
export interface HeldLock {
  readonly name: string;
  readonly mode: "exclusive" | "shared";
  /** The first sessions or leases that hold it. */
  readonly holders: readonly string[];
  /** Number of other participants. */
  readonly waiting: number;
}

/** The number of locks that a node lists. */
export const LISTED_LOCKS = 20;

interface Queue {
  /** Participants with their order: smaller numbers are older. */
  readonly participants: Map<string, number>;
  /** The oldest participant when the lock was last listed. It may have left since. */
  first: string;
  /** Its order. No participant has a smaller one. */
  floor: number;
}

/** A lock with its oldest participant. */
export interface QueuedLock {
  readonly name: string;
  readonly holder: string;
  readonly waiting: number;
}

export class LockQueues {
  private readonly queues: Map<string, Queue> = new Map();

  enter(lock: string, participant: string, order: number): void {
    const queue = this.queues.get(lock);
    if (queue === undefined) {
      const participants = new Map([[participant, order]]);
      this.queues.set(lock, { participants, first: participant, floor: order });
      return;
    }
    queue.participants.set(participant, order);
    // Snapshots contain the participants in any order.
    if (order < queue.floor) {
      queue.first = participant;
      queue.floor = order;
    }
  }

  leave(lock: string, participant: string): void {
    const queue = this.queues.get(lock);
    if (queue === undefined) return;
    queue.participants.delete(participant);
    if (queue.participants.size === 0) this.queues.delete(lock);
  }

  /** Some of the locks. */
  list(): readonly QueuedLock[] {
    const locks: QueuedLock[] = [];
    for (const [name, queue] of this.queues) {
      if (locks.length === LISTED_LOCKS) break;
      locks.push({ name, holder: holderOf(queue), waiting: queue.participants.size - 1 });
    }
    return locks;
  }
}

/** Looks at all participants only if the last holder has left. */
function holderOf(queue: Queue): string {
  const { participants, first, floor } = queue;
  if (participants.get(first) === floor) return first;
  queue.floor = Infinity;
  for (const [participant, order] of participants) {
    if (order >= queue.floor) continue;
    queue.first = participant;
    queue.floor = order;
  }
  return queue.first;
}

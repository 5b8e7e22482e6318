/**
 * The fair queue behind locks, shared locks, semaphores, leaders and scheduled jobs.
 *
 * Each name has one queue, and each call adds one entry at its end. An entry holds the lock once fewer than `permits`
 * entries stand before it. A lock is a semaphore with one permit, and a shared entry does not count other shared
 * entries. A semaphore's entry also waits for a lock's entries before it. Entries never overtake each other, so an
 * entry that holds the lock keeps it until it is removed.
 *
 * The backends store the entries. This file has what they all have in common.
 */

import { holdersIn, type Mode } from "@quorate/kernel/lock-queue";

/** An entry of any client, as a backend reads it from its servers. */
export interface QueueEntry extends Mode {
  /** The lock's name. */
  readonly name: string;
  readonly id: string;
  readonly token: number;
  readonly value: string;
  /** Whether the lock was taken from this holder, whose entry stays only until its lock-delay is over. */
  readonly isBroken: boolean;
}

/** A lock that is in use. */
export interface LockStatus {
  readonly name: string;
  readonly isShared: boolean;
  /** The number of permits of a semaphore, and 1 for a lock. */
  readonly permits: number;
  /**
   * The current holders. `id` is the key of the holder's entry. During the lock-delay of a broken lock, the list is
   * empty.
   */
  readonly holders: readonly { readonly id: string; readonly token: number; readonly value: string }[];
  /** Number of calls that are waiting for the lock. */
  readonly waiting: number;
}

/** Returns the status of each lock that has entries, sorted by name. */
export function statusOf(entries: readonly QueueEntry[]): readonly LockStatus[] {
  const oldestFirst = entries.toSorted((a, b) => a.token - b.token);
  const queues = Map.groupBy(oldestFirst, ({ name }) => name);
  return [...queues.keys()].toSorted().map((name) => {
    const queue = queues.get(name)!;
    const { isShared, permits } = queue[0]!;
    const front = holdersIn(queue);
    const holders = front.filter(({ isBroken }) => !isBroken).map(({ id, token, value }) => ({ id, token, value }));
    return { name, isShared, permits, holders, waiting: queue.length - front.length };
  });
}

export interface PlaceOptions {
  readonly id: string;
  readonly token: number;
  /** The lease or session with which the entry expires. */
  readonly lease: { readonly isCertain: boolean };
  readonly release: () => Promise<boolean>;
}

/**
 * One of this client's own entries. The backend creates it, and calls {@link grant} and {@link lose} as it learns what
 * has become of the entry. The call that owns it reads {@link state}, and calls {@link release} exactly once.
 */
export class Place {
  /** Identifies the entry to the backend, for commits that depend on it. */
  readonly id: string;
  /** The fencing token, which is higher than that of every earlier entry with the same name. */
  readonly token: number;
  /**
   * Removes the entry. It never rejects, and waits at most two seconds for the servers. If they do not answer, the
   * backend removes the entry later, or it expires. Resolves to false if the servers say that somebody else had already
   * removed it.
   */
  readonly release: () => Promise<boolean>;
  /** Called after the state has changed. The call that owns the place sets it. */
  onChange = (): void => {};
  /** Whether the place has ever held the lock. If so, work may be running under it, even after it was lost. */
  wasGranted = false;
  /**
   * Whether the server has lost the entry while it was waiting, although the client renewed it in time. PostgreSQL can
   * do that in a crash. The call then joins the queue again, because nothing is wrong with it or with its connection.
   */
  wasForgotten = false;
  private readonly lease: PlaceOptions["lease"];
  private isLost = false;

  constructor({ id, token, lease, release }: PlaceOptions) {
    this.id = id;
    this.token = token;
    this.lease = lease;
    this.release = release;
  }

  /** `lost` is final. This checks the clock, so it is correct even right after the process was paused. */
  get state(): "waiting" | "held" | "lost" {
    if (this.isLost || !this.lease.isCertain) return "lost";
    return this.wasGranted ? "held" : "waiting";
  }

  grant(): void {
    if (this.wasGranted || this.isLost) return;
    this.wasGranted = true;
    this.onChange();
  }

  /** Records that the entry was broken or removed, or that its lease may have expired. */
  lose(): void {
    if (this.isLost) return;
    this.isLost = true;
    this.onChange();
  }
}

/**
 * A backend begins to watch a holder's entry only after this many milliseconds. Most locks are released sooner, and so
 * cost no watch. The delay is safe, because fencing does not depend on the watch, and the watch then reports an earlier
 * removal too.
 */
export const WATCH_AFTER_MS = 50;
/** The longest time for which {@link Place.release} waits for the servers. */
export const RELEASE_MS = 2000;

/**
 * One client's part in one lock's queue: what it still has to tell the store, and which of its entries wait. sync.ts
 * sends the requests.
 */

import type { Place } from "../queue.ts";
import type { Hex, NewEntry, QueueAnswer, QueueRequest } from "./store.ts";

export interface Join {
  readonly entry: NewEntry;
  /**
   * Is called with the entry's token, or null if the lock is busy, and the time at which the request was sent. Returns
   * the entry's place.
   */
  readonly onAnswer: (token: number | null, askedAt: number) => Place | undefined;
  readonly onError: (error: unknown) => void;
}

interface Leave {
  /** Is called when the store has removed the entry, with whether the entry was still valid then. */
  readonly onAnswer: (wasValid: boolean) => void;
  /** Whether a request that got no answer may have removed the entry. A missing entry then proves nothing. */
  mayBeGone: boolean;
}

/** What still fits into a request. Each queue subtracts what it adds. */
export interface RequestBudget {
  /**
   * How many more entries the request may add to queues or remove from them. A new entry with a large value counts as
   * several: one more for each {@link DIGITS_PER_CHANGE} hexadecimal digits.
   */
  changes: number;
  readonly allowsJoins: boolean;
}

const DIGITS_PER_CHANGE = 1000;
/** Without hints, a waiter polls after this many milliseconds for each entry before it. */
const TURN_MS = 4;
/** The longest interval between two polls. */
export const POLL_MS = 500;

export class OwnQueue {
  readonly name: Hex;
  /** When the store has to be asked next, on the clock of `performance.now`. */
  dueAt: number = Infinity;
  /** The places that wait for their turn, by their ids, oldest first. */
  readonly waiting: Map<string, Place> = new Map();
  private readonly joins: Join[] = [];
  private readonly leaves = new Map<string, Leave>();
  private readonly cancels = new Set<string>();
  /** Where the first waiter stood at the last answer, and since when. */
  private position = { text: "", since: 0 };

  constructor(name: Hex) {
    this.name = name;
  }

  /** Whether there are entries to add or to remove. */
  get hasChanges(): boolean {
    return this.joins.length + this.leaves.size + this.cancels.size > 0;
  }

  get isNeeded(): boolean {
    return this.hasChanges || this.waiting.size > 0;
  }

  get hasCancels(): boolean {
    return this.cancels.size > 0;
  }

  join(join: Join): void {
    this.joins.push(join);
    this.dueAt = 0;
  }

  leave(id: string, onAnswer: Leave["onAnswer"]): void {
    this.waiting.delete(id);
    this.leaves.set(id, { onAnswer, mayBeGone: false });
    this.dueAt = 0;
  }

  /**
   * Returns the next request. The caller must pass it to {@link onAnswer} or {@link onFailure} before it asks for
   * another. The queue stays due if some of its changes have no room.
   */
  request(budget: RequestBudget): QueueRequest {
    const leave = [...this.leaves.keys()].slice(0, budget.changes);
    budget.changes -= leave.length;
    const join: NewEntry[] = [];
    for (const { entry } of this.joins) {
      if (!budget.allowsJoins || budget.changes <= 0) break;
      join.push(entry);
      budget.changes -= 1 + Math.floor(entry.value.length / DIGITS_PER_CHANGE);
    }
    this.dueAt = leave.length < this.leaves.size || join.length < this.joins.length ? 0 : Infinity;
    const [first] = this.waiting.values();
    return { name: this.name, leave, cancel: [...this.cancels], join, waiter: first?.token };
  }

  onAnswer(request: QueueRequest, answer: QueueAnswer, askedAt: number, hasHints: boolean): void {
    const left = new Set(answer.left);
    for (const id of request.cancel) this.cancels.delete(id);
    for (const id of request.leave) {
      const { onAnswer, mayBeGone } = this.leaves.get(id)!;
      this.leaves.delete(id);
      onAnswer(mayBeGone || left.has(id));
    }
    for (const [index, { onAnswer }] of this.joins.splice(0, request.join.length).entries()) {
      const place = onAnswer(answer.tokens[index]!, askedAt);
      if (place !== undefined) this.waiting.set(place.id, place);
    }
    for (const id of answer.holders) this.grant(id);
    if (this.waiting.size > 0) this.dueAt = Math.min(this.dueAt, performance.now() + this.pauseMs(answer, hasHints));
  }

  /**
   * Lets an entry hold the lock. Returns false if it is not among the waiting ones, for example because its join is
   * still unanswered.
   */
  grant(id: string): boolean {
    this.waiting.get(id)?.grant();
    return this.waiting.delete(id);
  }

  /** Notes what has to be removed after a failed request. The caller must then call {@link failJoins}. */
  onFailure(request: QueueRequest, mayBeExecuted: boolean): void {
    this.dueAt = 0;
    if (mayBeExecuted) {
      for (const { id } of request.join) this.cancels.add(id);
      for (const id of request.leave) this.leaves.get(id)!.mayBeGone = true;
    }
  }

  /**
   * Rejects every pending attempt to join this lock's queue, sent or not. Each caller tries again with a new entry id.
   */
  failJoins(error: unknown): void {
    for (const { onError } of this.joins.splice(0)) onError(error);
  }

  /**
   * Returns how long the waiters pause before they poll the store again. They poll often near the front of a queue that
   * moves, and rarely otherwise.
   */
  private pauseMs({ ahead, dueMs }: QueueAnswer, hasHints: boolean): number {
    const [first] = this.waiting.keys();
    // An entry that stays beyond its time is pinned by a transaction, and no hint announces the end of that.
    const isPinned = dueMs !== null && dueMs <= 0;
    const text = `${first} ${ahead} ${isPinned}`;
    if (text !== this.position.text) this.position = { text, since: performance.now() };
    const pollMs = Math.min(POLL_MS, Math.max(TURN_MS * (ahead + 1), (performance.now() - this.position.since) / 4));
    return isPinned ? pollMs : Math.min(dueMs ?? Infinity, hasHints ? Infinity : pollMs);
  }
}

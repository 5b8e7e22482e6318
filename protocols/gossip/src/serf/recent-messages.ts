/**
 * Remembers the messages of the most recent Lamport times, to recognize duplicates. Messages older than that window are
 * rejected.
 */

import type { LamportClock } from "./lamport.ts";
import type { LTime } from "./messages.ts";

interface Slot<T> {
  readonly ltime: LTime;
  readonly messages: readonly T[];
}

/** Bounds the buffer's memory. In total, it holds at most this many messages for each Lamport time that it covers. */
const MESSAGES_PER_SLOT = 8;

export class RecentMessages<T> {
  private readonly slots: (Slot<T> | undefined)[] = [];
  private readonly size: number;
  private count = 0;
  /** Messages from before this time are rejected. */
  floor: LTime = 0;

  /**
   * Creates an empty buffer.
   * @param size - Number of Lamport times to store.
   */
  constructor(size: number) {
    this.size = size;
  }

  /** Adds a message. Returns false if it is a repetition or too old. */
  add(clock: LamportClock, ltime: LTime, message: T, same: (a: T, b: T) => boolean): boolean {
    if (ltime < this.floor || ltime < clock.time - this.size) return false;
    const at = ltime % this.size;
    const slot = this.slots[at];
    if (slot !== undefined && slot.ltime > ltime) return false;
    const messages = slot?.ltime === ltime ? slot.messages : [];
    if (messages.some((known) => same(known, message))) return false;
    this.count += 1 + messages.length - (slot?.messages.length ?? 0);
    this.slots[at] = { ltime, messages: [...messages, message] };
    if (this.count > MESSAGES_PER_SLOT * this.size) this.dropOldest();
    return true;
  }

  /**
   * Drops the messages with the oldest Lamport time. It also raises `floor` past that time, so that they are not
   * accepted again.
   */
  private dropOldest(): void {
    let oldest: Slot<T> | undefined;
    for (const slot of this.slots) {
      if (slot !== undefined && slot.ltime < (oldest?.ltime ?? Infinity)) oldest = slot;
    }
    if (oldest === undefined) return;
    this.slots[oldest.ltime % this.size] = undefined;
    this.count -= oldest.messages.length;
    this.floor = Math.max(this.floor, oldest.ltime + 1);
  }

  all(): readonly Slot<T>[] {
    return this.slots.flatMap((slot) => slot ?? []);
  }
}

/**
 * Times out calls without a timer for each one. The calls are kept in a linked list in the order in which they started,
 * which avoids hashing. A call waits for at least the timeout, and at most a third longer.
 */

import type { Clock } from "./clock.ts";

export interface PendingCall {
  /** Called once if the call does not end in time. */
  expire(): void;
}

/** A node of the doubly linked list of pending calls. */
export interface PendingEntry<Call> {
  readonly call: Call;
  /** The timer's tick count when the call began. */
  readonly tick: number;
  isPending: boolean;
  earlier: PendingEntry<Call> | undefined;
  later: PendingEntry<Call> | undefined;
}

const TICKS_PER_TIMEOUT = 3;

export class PendingCalls<Call extends PendingCall> {
  size = 0;
  private oldest: PendingEntry<Call> | undefined;
  private newest: PendingEntry<Call> | undefined;
  private ticks = 0;
  private readonly stopTicks: () => void;

  constructor(timeoutMs: number, clock: Pick<Clock, "every">) {
    this.stopTicks = clock.every(Math.ceil(timeoutMs / TICKS_PER_TIMEOUT), () => this.onTick());
  }

  add(call: Call): PendingEntry<Call> {
    const { newest: earlier, ticks: tick } = this;
    const entry = { call, tick, isPending: true, earlier, later: undefined };
    if (earlier === undefined) this.oldest = entry;
    else earlier.later = entry;
    this.newest = entry;
    this.size++;
    return entry;
  }

  /** Removes a call that has ended. Returns false if it was removed before. */
  settle(entry: PendingEntry<Call>): boolean {
    if (!entry.isPending) return false;
    const { earlier, later } = entry;
    if (earlier === undefined) this.oldest = later;
    else earlier.later = later;
    if (later === undefined) this.newest = earlier;
    else later.earlier = earlier;
    entry.isPending = false;
    // Clear the links to the neighbouring entries. A dead entry in V8's old generation is only freed by a full garbage
    // collection, and until then its links would keep newer entries alive.
    entry.earlier = undefined;
    entry.later = undefined;
    this.size--;
    return true;
  }

  /** Stops the timer and returns the calls that are still pending. */
  close(): readonly Call[] {
    this.stopTicks();
    return this.take();
  }

  /** Removes the calls that began before a tick, by default all, and returns them. */
  take(beforeTick: number = Infinity): readonly Call[] {
    const calls: Call[] = [];
    while (this.oldest !== undefined && this.oldest.tick < beforeTick) {
      calls.push(this.oldest.call);
      this.settle(this.oldest);
    }
    return calls;
  }

  private onTick(): void {
    for (const call of this.take(++this.ticks - TICKS_PER_TIMEOUT)) call.expire();
  }
}

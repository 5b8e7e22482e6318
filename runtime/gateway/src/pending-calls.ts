/**
 * Timeouts for calls without one timer for each. Calls are grouped by age: a call waits for at
 * least the timeout and at most a third longer.
 */

import { PendingMap } from "@quorate/kernel";

import type { Clock } from "./clock.ts";

export interface PendingCall {
  /** Called once if the call does not end in time. */
  expire(): void;
}

const GENERATIONS = 4;

export class PendingCalls<Call extends PendingCall> {
  /** The calls, oldest first, each with the generation in which it began. */
  private readonly calls = new PendingMap<Call, number>();
  private generation = 0;
  private readonly stopAging: () => void;

  constructor(timeoutMs: number, clock: Clock) {
    this.stopAging = clock.every(Math.ceil(timeoutMs / (GENERATIONS - 1)), () => this.age());
  }

  get size(): number {
    return this.calls.size;
  }

  add(call: Call): void {
    this.calls.set(call, this.generation);
  }

  /** Removes a call that has ended. Returns false if it was removed before. */
  settle(call: Call): boolean {
    return this.calls.delete(call);
  }

  /** Stops the timer and returns the calls that are still pending. */
  close(): readonly Call[] {
    this.stopAging();
    return this.take();
  }

  /** Removes the calls that began in `last` or an earlier generation, and returns them. Default: all. */
  take(last: number = this.generation): readonly Call[] {
    const taken = this.calls.keys().filter((call) => this.calls.get(call)! <= last);
    for (const call of taken) this.calls.delete(call);
    return taken;
  }

  private age(): void {
    this.generation++;
    for (const call of this.take(this.generation - GENERATIONS)) call.expire();
  }
}

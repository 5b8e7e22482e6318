/**
 * Timeouts for calls without one timer for each. Calls are grouped by age: a call waits for at
 * least the timeout and at most a third longer.
 */

import type { Clock } from "./clock.ts";

export interface PendingCall {
  /** Called once if the call does not end in time. */
  expire(): void;
}

const GENERATIONS = 4;

export class PendingCalls<Call extends PendingCall> {
  /** From the youngest to the oldest. */
  private readonly generations: Set<Call>[] = Array.from({ length: GENERATIONS }, () => new Set());
  private readonly stopAging: () => void;

  constructor(timeoutMs: number, clock: Clock) {
    this.stopAging = clock.every(Math.ceil(timeoutMs / (GENERATIONS - 1)), () => this.age());
  }

  get size(): number {
    let size = 0;
    for (const calls of this.generations) size += calls.size;
    return size;
  }

  add(call: Call): void {
    this.generations[0]!.add(call);
  }

  /** Removes a call that has ended. Returns false if it was removed before. */
  settle(call: Call): boolean {
    for (const calls of this.generations) if (calls.delete(call)) return true;
    return false;
  }

  /** Stops the timer and returns the calls that are still pending. */
  close(): readonly Call[] {
    this.stopAging();
    return this.take();
  }

  /** Removes all calls and returns them. */
  take(): readonly Call[] {
    const left = this.generations.flatMap((calls) => [...calls]);
    for (const calls of this.generations) calls.clear();
    return left;
  }

  private age(): void {
    const oldest = this.generations.pop()!;
    this.generations.unshift(new Set());
    for (const call of oldest) call.expire();
  }
}

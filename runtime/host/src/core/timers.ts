/**
 * Named timers on top of `setTimeout`. Protocols reset timers far more often than the timers fire: every message resets
 * an election timer, for example. So postponing a timer only updates its deadline, and the underlying timeout checks
 * that deadline when it fires.
 */

import { soon } from "@quorate/net/turn";

/**
 * If a timer fires more than this many milliseconds late, a long task has blocked the event loop. Messages that would
 * have reset the timer may then still be waiting to be read.
 */
const LATE_MS = 50;
/**
 * A timer that fires late is put off for up to this many event-loop iterations, so that delayed messages get the chance
 * to reset it.
 */
const MAX_DEFERRALS = 3;

interface Armed {
  deadline: number;
  handle: NodeJS.Timeout;
  /** Time at which the underlying timer fires. */
  wakesAt: number;
}

export class Timers<Name extends string> {
  private readonly armed: Map<Name, Armed> = new Map();
  private readonly fire: (name: Name) => void;

  constructor(fire: (name: Name) => void) {
    this.fire = fire;
  }

  set(name: Name, delayMs: number): void {
    const now = performance.now();
    const deadline = now + delayMs;
    const armed = this.armed.get(name);
    if (armed !== undefined && armed.wakesAt <= deadline) {
      armed.deadline = deadline;
      return;
    }
    if (armed !== undefined) clearTimeout(armed.handle);
    const handle = setTimeout(() => this.wake(name), delayMs);
    this.armed.set(name, { deadline, handle, wakesAt: deadline });
  }

  cancel(name: Name): void {
    const armed = this.armed.get(name);
    if (armed === undefined) return;
    clearTimeout(armed.handle);
    this.armed.delete(name);
  }

  clear(): void {
    for (const { handle } of this.armed.values()) clearTimeout(handle);
    this.armed.clear();
  }

  private wake(name: Name, deferrals: number = 0): void {
    const armed = this.armed.get(name);
    if (armed === undefined) return;
    const now = performance.now();
    const left = armed.deadline - now;
    // Node's timers may fire a fraction of a millisecond early.
    if (left >= 1) {
      armed.wakesAt = armed.deadline;
      armed.handle = setTimeout(() => this.wake(name), left);
      return;
    }
    if (now - armed.wakesAt > LATE_MS && deferrals < MAX_DEFERRALS) {
      armed.wakesAt = now;
      soon(() => {
        if (this.armed.get(name) === armed) this.wake(name, deferrals + 1);
      });
      return;
    }
    this.armed.delete(name);
    this.fire(name);
  }
}

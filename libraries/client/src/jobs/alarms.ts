/** Wakes all jobs of a client with one timer. Jobs that are due together wake in one step, and so share requests. */

import { detached } from "@quorate/calls";

import type { Clock } from "../clock.ts";

export interface Sleeper {
  onAlarm(): void;
}

/** The number of moments after a due time at which an instance asks for its jobs. Each costs it one read. */
const WAVES = 3;

export class Alarms {
  private readonly clock: Clock;
  private readonly times = new Map<Sleeper, number>();
  /** The sleepers of each time. Most jobs share their times, so a search for the earliest is short. */
  private readonly sleepers = new Map<number, Set<Sleeper>>();
  private timer: { readonly handle: ReturnType<typeof setTimeout>; readonly at: number } | undefined;
  private readonly seed = Math.floor(Math.random() * 2 ** 32);

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Replaces a sleeper's alarm. `Infinity` only removes it. */
  set(sleeper: Sleeper, time: number): void {
    const before = this.times.get(sleeper);
    if (before !== undefined) {
      const others = this.sleepers.get(before)!;
      this.times.delete(sleeper);
      if (others.delete(sleeper) && others.size === 0) this.sleepers.delete(before);
    }
    if (time < Infinity) {
      this.times.set(sleeper, time);
      this.sleepers.getOrInsertComputed(time, () => new Set()).add(sleeper);
    }
    if (this.times.size === 0 || time < (this.timer?.at ?? Infinity)) this.arm(time);
  }

  /**
   * Returns a random moment soon after a due time, at which to ask for a job that all instances want. An instance has
   * only a few such moments for each due time, so that its jobs share their reads.
   */
  spread(due: number, periodMs: number): number {
    const offset = (Math.imul(Math.imul(due ^ this.seed, 0x9e_37_79_b1) ^ this.seed, 0x85_eb_ca_6b) >>> 0) / 2 ** 32;
    const wave = Math.floor(Math.random() * WAVES);
    return due + Math.floor(((wave + offset) / WAVES) * Math.min(this.clock.spreadMs, periodMs / 10));
  }

  private arm(time: number): void {
    const { timers, now, maxPauseMs } = this.clock;
    if (this.timer !== undefined) (timers?.clearTimeout ?? clearTimeout)(this.timer.handle);
    this.timer = undefined;
    if (time === Infinity) return;
    const pauseMs = Math.max(0, Math.min(time - now(), maxPauseMs));
    const handle = detached(() => (timers?.setTimeout ?? setTimeout)(() => this.ring(), pauseMs));
    this.timer = { handle, at: time };
  }

  private ring(): void {
    const now = this.clock.now();
    const woken: Sleeper[] = [];
    let next = Infinity;
    for (const [time, sleepers] of this.sleepers) {
      if (time > now) next = Math.min(next, time);
      else for (const sleeper of sleepers) woken.push(sleeper);
    }
    this.arm(next);
    for (const sleeper of woken) {
      this.set(sleeper, Infinity);
      sleeper.onAlarm();
    }
  }
}

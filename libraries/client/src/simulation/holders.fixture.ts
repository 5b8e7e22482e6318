/**
 * Checks mutual exclusion for locks, leaders and permits.
 *
 * Two holders' code can overlap, because a paused holder cannot be stopped. What the client promises is this: work
 * begins only while its lock is held, a holder that runs normally is told to stop before its successor begins, and a
 * call succeeds only if nobody else began during its work. The hosts share this object, so it sees all of them.
 */

import assert from "node:assert/strict";

import { hasCode, pause, QuorateError } from "@quorate/calls";

import type { Lock } from "../index.ts";
import { pick, tolerate } from "./scenario.fixture.ts";

/** Runs `work` under a lock, with one of the client's calls. */
export type LockCall = (work: (lock: Lock) => Promise<void>) => Promise<unknown>;

/** How often a holder checks that it is still the only one. */
const CHECK_MS = 100;

/** One piece of work under a lock. */
interface Working {
  /** The work that began while this one was running, and has not yet been shown to overlap with it. */
  readonly later: Working[];
  /** How many earlier holders are known to have still held the lock when this work began. */
  overlaps: number;
}

export class Holders {
  /** Set this after the faults. Work then ends at its next check, which saves time. */
  isHurried = false;
  private readonly permits: number;
  private latest = 0;
  /** The work that has begun, by its token. Work whose host has crashed never ends, so nothing is removed. */
  private readonly working = new Map<number, Working>();

  /** Checks one lock, or one semaphore with this number of permits. */
  constructor(permits = 1) {
    this.permits = permits;
  }

  /** Call this when work begins. */
  begin({ name, token }: Lock): void {
    assert.ok(!this.working.has(token), "a token was given out twice");
    // The holders of a semaphore may begin in any order.
    const isInOrder = this.permits > 1 || token > this.latest;
    assert.ok(isInOrder, `work began under ${name} with token ${token}, after token ${this.latest}`);
    this.latest = token;
    const work = { later: [], overlaps: 0 };
    for (const { later } of this.working.values()) later.push(work);
    this.working.set(token, work);
  }

  /** Works for `ms` or until the lock's signal aborts, and keeps checking that no successor has begun. */
  async work(lock: Lock, ms: number): Promise<void> {
    const { name, signal } = lock;
    for (const end = performance.now() + ms; performance.now() < end && !signal.aborted;) {
      const stepMs = Math.min(CHECK_MS, end - performance.now());
      const due = performance.now() + stepMs;
      await pause(stepMs, { signal });
      if (this.isHurried) return;
      // A late timer means that the host was paused. The timer that aborts the signal may then be late as well.
      if (performance.now() > due + 1 || lock.signal.aborted) continue;
      assert.ok(this.mayHold(this.laterThan(lock)), `${name} has a new holder, but the old one was not told`);
    }
  }

  /**
   * Works once under a lock that `call` takes, and checks that the call's result is true to what happened. Returns
   * whether the work has run and the call has succeeded.
   */
  async hold(call: LockCall, prepare: (lock: Lock) => unknown): Promise<boolean> {
    const work = { hasRun: false, later: [] as readonly Working[] };
    try {
      await call(async (lock) => {
        this.begin(lock);
        await prepare(lock);
        await this.work(lock, pick(10, 200, 900, 4000));
        Object.assign(work, { hasRun: true, later: this.laterThan(lock) });
      });
    } catch (error) {
      if (hasCode(error, "cancelled", "busy") && !work.hasRun) return false;
      tolerate(error);
      const isHonest = hasCode(error, "lost") && error instanceof QuorateError && error.outcome === "unknown";
      assert.ok(!work.hasRun || isHonest, `the work has run, but the call says: ${String(error)}`);
      return false;
    }
    assert.ok(this.mayHold(work.later), "a call succeeded although another holder began during its work");
    return work.hasRun;
  }

  /** Returns the work that has begun since the last time that this was asked for a holder. */
  private laterThan({ token }: Lock): readonly Working[] {
    return this.working.get(token)!.later.splice(0);
  }

  /**
   * Records that a holder still had its lock after `later` had begun. Returns whether there were enough permits for
   * that.
   */
  private mayHold(later: readonly Working[]): boolean {
    return later.every((work) => ++work.overlaps < this.permits);
  }
}

/**
 * Checks mutual exclusion for locks, leaders and permits.
 *
 * Two holders' code can overlap, because a paused holder cannot be stopped. What the client promises is this: work begins
 * only while its lock is held, a holder that runs normally is told to stop before its successor begins, and a call
 * succeeds only if nobody else began during its work. The hosts share this object, so it sees all of them.
 */

import assert from "node:assert/strict";

import { hasCode, pause, QuorateError } from "@quorate/calls";

import type { Lock } from "../index.ts";
import { pick, tolerate } from "./scenario.fixture.ts";

/** Runs `work` under a lock, with one of the client's calls. */
export type LockCall = (work: (lock: Lock) => Promise<void>) => Promise<unknown>;

/** How often a holder checks that it is still the only one. */
const CHECK_MS = 100;

export class Holders {
  /** Set this after the faults. Work then ends at its next check, which saves time. */
  isHurried = false;
  /** For each lock, the fencing token of the latest holder that has begun its work. */
  private readonly latest = new Map<string, number>();

  /** Call this when work begins. One holder may begin several times, as the leader of a schedule does. */
  begin({ name, token }: Lock): void {
    const latest = this.latest.get(name) ?? 0;
    assert.ok(token >= latest, `work began under ${name} with token ${token}, after token ${latest}`);
    this.latest.set(name, token);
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
      assert.ok(this.isLatest(lock), `${name} has a new holder, but the old one was not told`);
    }
  }

  /**
   * Works once under a lock that `call` takes, and checks that the call's result is true to what happened. Returns
   * whether the work has run and the call has succeeded.
   */
  async hold(call: LockCall, prepare: (lock: Lock) => unknown): Promise<boolean> {
    const work = { hasRun: false, wasAlone: true };
    try {
      await call(async (lock) => {
        assert.notEqual(lock.token, this.latest.get(lock.name), "a token was given out twice");
        this.begin(lock);
        await prepare(lock);
        await this.work(lock, pick(10, 200, 900, 4000));
        Object.assign(work, { hasRun: true, wasAlone: this.isLatest(lock) });
      });
    } catch (error) {
      if (hasCode(error, "cancelled", "busy") && !work.hasRun) return false;
      tolerate(error);
      const isHonest = hasCode(error, "lost") && error instanceof QuorateError && error.outcome === "unknown";
      assert.ok(!work.hasRun || isHonest, `the work has run, but the call says: ${String(error)}`);
      return false;
    }
    assert.ok(work.wasAlone, "a call succeeded although another holder began during its work");
    return work.hasRun;
  }

  private isLatest({ name, token }: Lock): boolean {
    return this.latest.get(name) === token;
  }
}

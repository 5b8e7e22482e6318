/** An application instance for tests. Its clock moves only when the test advances it. */

import assert from "node:assert/strict";

import { messageOf } from "@quorate/kernel";

import type { TxId } from "../outcome.ts";
import { txIdOf } from "./names.ts";
import { DatabaseRecovery } from "./recovery/database-recovery.ts";
import { RECOVERY_DEFAULTS, type RecoveryEvent } from "./recovery/options.ts";
import type { Resource, Resources } from "./resource.ts";
import { Future, type Reply } from "./task.ts";
import type { Timers } from "./timers.ts";

export const DAY_MS = 86_400_000;

export class TestInstance implements Timers {
  readonly events: RecoveryEvent[] = [];
  /** The time of day. Set it to simulate a clock jump. */
  nowMs = 1_800_000_000_000;
  private elapsedMs = 0;
  private readonly timers = new Set<{ readonly dueMs: number; readonly task: () => void }>();
  private recovery: DatabaseRecovery | undefined;

  /** Starts recovery at the databases. It removes old marker rows once a minute. */
  recover(databases: Readonly<Record<string, Partial<Resource>>>): Resources {
    const participants: Resources = {
      names: Object.keys(databases),
      get: (name) => Future.of({ ...EMPTY, ...databases[name] }),
    };
    this.recovery = new DatabaseRecovery({
      ...RECOVERY_DEFAULTS,
      sweepMs: 60_000,
      timers: this,
      participants,
      isTemporary: (error) => messageOf(error) === "connection lost",
      isUsed: () => true,
      onEvent: (event) => void this.events.push(event),
    });
    return participants;
  }

  newTx(random: string, timeoutMs: number = 10_000): TxId {
    return txIdOf({ ledger: "ledger001", deadlineMs: this.nowMs + timeoutMs }, random);
  }

  /** Advances simulated time in small steps. */
  pass(ms: number): void {
    const stepMs = RECOVERY_DEFAULTS.intervalMs / 4;
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.elapsedMs += stepMs;
      this.nowMs += stepMs;
      for (const timer of this.timers) {
        if (timer.dueMs <= this.elapsedMs && this.timers.delete(timer)) timer.task();
      }
      this.recovery?.tick();
    }
  }

  now(): number {
    return this.elapsedMs;
  }

  wallMs(): number {
    return this.nowMs;
  }

  after(ms: number, task: () => void): () => void {
    const timer = { dueMs: this.elapsedMs + ms, task };
    this.timers.add(timer);
    return () => this.timers.delete(timer);
  }
}

/** A database without branches and marker rows. */
const EMPTY: Resource = {
  inDoubt: () => Future.of([]),
  settle: () => Future.of(undefined),
  committed: () => Future.of(new Set()),
  markers: () => Future.of([]),
  forget: () => Future.of(undefined),
  decide: () => Future.of("aborted"),
};

export function failure(reason: string): Reply<never> {
  const future = new Future<never>();
  future.reject(new Error(reason));
  return future;
}

/** The value or error of a task that has ended. */
export function resultNow(reply: Reply<unknown>): unknown {
  const results: unknown[] = [];
  reply.then(
    (value) => void results.push(value),
    (error) => void results.push(error),
  );
  assert.equal(results.length, 1);
  return results[0];
}

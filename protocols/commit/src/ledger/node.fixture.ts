/**
 * A fake leader node for tests. Its ledger applies each command at once, and its clock moves only when the test
 * advances it.
 */

import assert from "node:assert/strict";

import type { TxId } from "../outcome.ts";
import type { LedgerCommand, LedgerResult } from "./commands.ts";
import { Coordinator, type Executed, type LedgerReplica } from "./coordinator.ts";
import { encodeCommand, Ledger } from "./ledger.ts";
import { txIdOf } from "./names.ts";
import { RECOVERY_DEFAULTS, type RecoveryEvent } from "./recovery/options.ts";
import { Recovery } from "./recovery/recovery.ts";
import type { Resource, Resources } from "./resource.ts";
import { Future, type Reply } from "./task.ts";
import { messageOf } from "@quorate/kernel";
import type { Timers } from "./timers.ts";

export const START_MS = 1_800_000_000_000;
export const DAY_MS = 86_400_000;

export class TestNode implements LedgerReplica, Timers {
  readonly ledger = new Ledger();
  readonly isLeader = true;
  readonly coordinator: Coordinator;
  /** The commands that the coordinator and recovery have sent to the ledger. */
  readonly commands: LedgerCommand[] = [];
  readonly events: RecoveryEvent[] = [];
  /** The time of day. Set it to simulate a clock jump. */
  nowMs = START_MS;
  hasQuorum = true;
  /** Runs before each of {@link commands} is applied. */
  onCommand: (() => void) | undefined;
  private elapsedMs = 0;
  private readonly timers = new Set<{ readonly dueMs: number; readonly task: () => void }>();
  private recovery: Recovery | undefined;

  constructor() {
    this.coordinator = new Coordinator({
      name: "n1",
      replica: this,
      keyspaces: new Map(),
      timers: this,
      onError: assert.ifError,
    });
    this.apply({ type: "nameLedger", ledger: "home" });
  }

  /** Registers the databases and starts recovery, with its default times. */
  recover(databases: Readonly<Record<string, Partial<Resource>>>): Resources {
    const registered = this.ledger.participants;
    for (const name of Object.keys(databases)) {
      const registration = { name, type: "postgres", url: "", secret: "", identity: "" } as const;
      this.apply({ type: "register", registration });
    }
    const participants: Resources = {
      get names() {
        return [...registered.keys()];
      },
      get: (name) => Future.of({ ...EMPTY, ...databases[name] }),
    };
    this.recovery = new Recovery({
      ...RECOVERY_DEFAULTS,
      coordinator: this.coordinator,
      participants,
      ledgerName: "home",
      isTemporary: (error) => messageOf(error) === "connection lost",
      onEvent: (event) => void this.events.push(event),
    });
    return participants;
  }

  newTx(random: string, timeoutMs: number = 10_000): TxId {
    return txIdOf({ ledger: "home", deadlineMs: this.nowMs + timeoutMs }, random);
  }

  apply(command: LedgerCommand, timeMs: number = this.nowMs): LedgerResult {
    return this.ledger.apply(encodeCommand(command), { timeMs });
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

  execute(command: LedgerCommand): Reply<Executed> {
    if (!this.hasQuorum) return Future.of({ type: "unanswered", reason: "timeout" });
    this.commands.push(command);
    this.onCommand?.();
    return Future.of(this.apply(command));
  }

  refresh(): Reply<boolean> {
    return Future.of(this.hasQuorum);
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

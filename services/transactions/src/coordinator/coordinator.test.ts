import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { Group } from "@quorate/host";

import type { LedgerCommand, LedgerResult } from "../ledger/commands.ts";
import { encodeCommand, Ledger } from "../ledger/ledger.ts";
import { txIdOf } from "../tx-id.ts";
import { type CommitAnswer, Coordinator } from "./coordinator.ts";

const NOW = 1_800_000_000_000;
const LATER = NOW + 2 * 86_400_000;
const FIRST = txIdOf({ ledger: "home", deadlineMs: NOW + 10_000 }, "1");
const SECOND = txIdOf({ ledger: "home", deadlineMs: LATER + 10_000 }, "2");
const REPEATED = { outcome: "aborted", reason: "repeated", by: FIRST };

/** A coordinator with a log that the test writes. Without participants, a decision is finished at once. */
class TestCoordinator {
  private readonly ledger = new Ledger();
  private readonly coordinator: Coordinator;
  /** Runs before each command of the coordinator is applied, and returns its time. */
  onCommand: () => number = () => LATER;
  commands = 0;

  constructor(t: TestContext) {
    const { ledger } = this;
    this.apply({ type: "nameLedger", ledger: "home" }, NOW);
    // Only `execute` uses the group.
    const group = { subscribe: () => () => {} } as unknown as Group<LedgerResult>;
    this.coordinator = new Coordinator({ group, ledger, keyspaces: new Map(), onError: () => {} });
    t.after(() => this.coordinator.close());
    this.coordinator.execute = (command) => {
      this.commands++;
      return Promise.resolve({ type: "done", result: this.apply(command, this.onCommand()) });
    };
  }

  commit(tx: string): Promise<CommitAnswer> {
    return this.coordinator.commit({ tx, key: "invoice", participants: [], keyspaces: new Map() });
  }

  /** Applies the commit of another coordinator. */
  commitFirst(): void {
    this.apply({ type: "commit", tx: FIRST, attempt: "1", key: "invoice", participants: [] }, NOW);
  }

  private apply(command: LedgerCommand, timeMs: number): LedgerResult {
    return this.ledger.apply(encodeCommand(command), { timeMs });
  }
}

test("a commit with a key takes one command, and may be repeated", async (t) => {
  const node = new TestCoordinator(t);
  node.onCommand = () => NOW;
  assert.deepEqual([await node.commit(FIRST), node.commands], [{ outcome: "committed" }, 1]);
  assert.deepEqual(await node.commit(FIRST), { outcome: "committed" });
});

test("a new key commits after days without commands", async (t) => {
  assert.deepEqual(await new TestCoordinator(t).commit(SECOND), { outcome: "committed" });
});

test("a commit from a clock that is ahead does not replace the key that its time drops", async (t) => {
  const node = new TestCoordinator(t);
  node.commitFirst();
  assert.deepEqual(await node.commit(SECOND), REPEATED);
  assert.deepEqual(await node.commit(SECOND), REPEATED);
});

test("a coordinator with a clock that is ahead finds a key that its replica had not applied", async (t) => {
  const node = new TestCoordinator(t);
  node.onCommand = () => {
    if (node.commands === 1) node.commitFirst();
    return LATER;
  };
  assert.deepEqual(await node.commit(SECOND), REPEATED);
});

test("a deadline from another clock does not let a commit outlive a later key", async (t) => {
  const node = new TestCoordinator(t);
  node.onCommand = () => {
    if (node.commands === 1) return NOW;
    node.commitFirst();
    return LATER;
  };
  assert.deepEqual(await node.commit(SECOND), { outcome: "aborted", reason: "foreign", by: "" });
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { txIdOf } from "./names.ts";
import { DAY_MS, resultNow, START_MS, TestNode } from "./node.fixture.ts";
import { start } from "./task.ts";

const LATER_MS = START_MS + 2 * DAY_MS;
const FIRST = txIdOf({ ledger: "home", deadlineMs: START_MS + 10_000 }, "1");
const SECOND = txIdOf({ ledger: "home", deadlineMs: LATER_MS + 10_000 }, "2");
const REPEATED = { outcome: "aborted", reason: "repeated", by: FIRST };

/** Commits a transaction that has no participants, so the ledger counts it as finished at once. */
function commit({ coordinator }: TestNode, tx: string): unknown {
  return resultNow(start(coordinator.commit({ tx, key: "invoice", participants: [], keyspaces: new Map() })));
}

/** Commits the transaction `FIRST` directly in the ledger, as if another coordinator had sent it. */
function commitFirst(node: TestNode): void {
  node.apply({ type: "commit", tx: FIRST, attempt: "1", key: "invoice", participants: [] }, START_MS);
}

test("a commit with a key takes one command, and may be repeated", () => {
  const node = new TestNode();
  assert.deepEqual([commit(node, FIRST), node.commands.length], [{ outcome: "committed" }, 1]);
  assert.deepEqual(commit(node, FIRST), { outcome: "committed" });
});

test("a new key commits after days without commands", () => {
  const node = new TestNode();
  node.nowMs = LATER_MS;
  assert.deepEqual(commit(node, SECOND), { outcome: "committed" });
});

test("a commit from a clock that is ahead does not replace the key that its time drops", () => {
  const node = new TestNode();
  commitFirst(node);
  node.nowMs = LATER_MS;
  assert.deepEqual([commit(node, SECOND), commit(node, SECOND)], [REPEATED, REPEATED]);
});

test("a coordinator with a clock that is ahead finds a key that its replica had not applied", () => {
  const node = new TestNode();
  node.nowMs = LATER_MS;
  node.onCommand = () => commitFirst(node);
  assert.deepEqual(commit(node, SECOND), REPEATED);
});

test("a deadline from another clock does not let a commit outlive a later key", () => {
  const node = new TestNode();
  node.onCommand = () => {
    commitFirst(node);
    node.nowMs = LATER_MS;
  };
  assert.deepEqual(commit(node, SECOND), REPEATED);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { outcomeAt } from "./decider.ts";
import { inspectAtDecider } from "./inspection/decider-inspection.ts";
import { branchId } from "./names.ts";
import { DAY_MS, failure, resultNow, TestNode } from "./node.fixture.ts";
import type { Resource } from "./resource.ts";
import { Future, start } from "./task.ts";

const HOUR_MS = 3_600_000;

/** A transaction that `orders` decides. */
function decidedAt(orders: Partial<Resource>, timeoutMs: number) {
  const node = new TestNode();
  return {
    node,
    participants: node.recover({ orders }),
    tx: branchId(node.newTx("1", timeoutMs), "orders"),
  };
}

test("a missing row means an abort only for as long as the database keeps rows", () => {
  const outcomes = [HOUR_MS, DAY_MS].map((ageMs) => {
    const { node, participants, tx } = decidedAt({}, -ageMs);
    return resultNow(start(outcomeAt(participants, tx, node)));
  });
  assert.deepEqual(outcomes, ["aborted", undefined]);
});

test("a visible commit is not the outcome until a write has reached the replica", () => {
  const restarted: Partial<Resource> = {
    committed: (txs) => Future.of(new Set(txs)),
    decide: () => failure("no replica"),
  };
  const { node, participants, tx } = decidedAt(restarted, HOUR_MS);
  assert.match(String(resultNow(start(outcomeAt(participants, tx, node)))), /no replica/);
});

test("an old transaction is shown as forgotten only if its database has answered", () => {
  const views = [{}, { committed: () => failure("connection lost") }].map((orders) => {
    const { node, participants, tx } = decidedAt(orders, -DAY_MS);
    return resultNow(start(inspectAtDecider(participants, tx, node.coordinator)));
  });
  assert.deepEqual(views, [
    { state: "forgotten", branches: [] },
    { state: "undecided", branches: [] },
  ]);
});

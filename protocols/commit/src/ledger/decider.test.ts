import assert from "node:assert/strict";
import { test } from "node:test";

import type { Outcome } from "../outcome.ts";
import { outcomeAt, resolveOutcome } from "./decider.ts";
import { inspectAtDecider } from "./inspection/decider-inspection.ts";
import type { TxView } from "./inspection/inspection.ts";
import { branchId } from "./names.ts";
import { DAY_MS, failure, resultNow, TestNode } from "./node.fixture.ts";
import type { Resource } from "./resource.ts";
import { Future, start } from "./task.ts";

const HOUR_MS = 3_600_000;

/** Sets up a transaction whose outcome the database `orders` decides. */
function decidedAt(orders: Partial<Resource>, timeoutMs: number) {
  const node = new TestNode();
  return { node, participants: node.recover({ orders }), tx: branchId(node.newTx("1", timeoutMs), "orders") };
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
  for (const timeoutMs of [HOUR_MS, -DAY_MS]) {
    const { node, participants, tx } = decidedAt(restarted, timeoutMs);
    assert.match(String(resultNow(start(outcomeAt(participants, tx, node)))), /no replica/);
  }
});

test("a missing row is no abort if a day has passed during the request", () => {
  const answer = new Future<Outcome>();
  const { node, participants, tx } = decidedAt({ decide: () => answer }, -1);
  const ofRecovery = start(outcomeAt(participants, tx, node));
  const ofClient = start(resolveOutcome({ participants, timers: node }, tx, node.nowMs, 1000));
  node.nowMs += DAY_MS;
  answer.resolve("aborted");
  assert.deepEqual([resultNow(ofRecovery), resultNow(ofClient)], [undefined, "forgotten"]);
});

test("an old transaction is shown as forgotten only if its database has answered", () => {
  const views = [{}, { committed: () => failure("connection lost") }].map((orders) => {
    const { node, participants, tx } = decidedAt(orders, -DAY_MS);
    const view = resultNow(start(inspectAtDecider(participants, tx, node.coordinator)));
    const { state, branches } = view as TxView;
    return { state, branches };
  });
  assert.deepEqual(views, [
    { state: "forgotten", branches: [] },
    { state: "undecided", branches: [] },
  ]);
});

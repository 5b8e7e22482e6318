import assert from "node:assert/strict";
import { test } from "node:test";

import type { Outcome } from "../outcome.ts";
import { outcomeAt, resolveOutcome } from "./decider.ts";
import { inspectAtDecider } from "./inspection/decider-inspection.ts";
import type { TxView } from "./inspection/views.ts";
import { branchId } from "./names.ts";
import { DAY_MS, failure, resultNow, TestInstance } from "./instance.fixture.ts";
import type { Resource } from "./resource.ts";
import { Future, start } from "./task.ts";

const HOUR_MS = 3_600_000;

/** Sets up a transaction whose outcome the database `orders` decides. */
function decidedAt(orders: Partial<Resource>, timeoutMs: number) {
  const instance = new TestInstance();
  return {
    instance,
    participants: instance.recover({ orders }),
    tx: branchId(instance.newTx("1", timeoutMs), "orders"),
  };
}

test("a missing marker row means an abort only while the database would still keep that row", () => {
  const outcomes = [HOUR_MS, DAY_MS].map((ageMs) => {
    const { instance, participants, tx } = decidedAt({}, -ageMs);
    return resultNow(start(outcomeAt(participants, tx, instance)));
  });
  assert.deepEqual(outcomes, ["aborted", undefined]);
});

test("a visible marker row counts as a commit only once the synchronous replica has it", () => {
  const restarted: Partial<Resource> = {
    committed: (txs) => Future.of(new Set(txs)),
    decide: () => failure("no replica"),
  };
  for (const timeoutMs of [HOUR_MS, -DAY_MS]) {
    const { instance, participants, tx } = decidedAt(restarted, timeoutMs);
    assert.match(String(resultNow(start(outcomeAt(participants, tx, instance)))), /no replica/);
  }
});

test("a missing marker row does not count as an abort if it may have expired during the request", () => {
  const answer = new Future<Outcome>();
  const { instance, participants, tx } = decidedAt({ decide: () => answer }, -1);
  const ofRecovery = start(outcomeAt(participants, tx, instance));
  const ofClient = start(resolveOutcome({ participants, timers: instance }, tx, 1000));
  instance.nowMs += DAY_MS;
  answer.resolve("aborted");
  assert.deepEqual([resultNow(ofRecovery), resultNow(ofClient)], [undefined, "forgotten"]);
});

test("an old transaction is shown as forgotten only if its database has answered", () => {
  const views = [{}, { committed: () => failure("connection lost") }].map((orders) => {
    const { instance, participants, tx } = decidedAt(orders, -DAY_MS);
    const view = resultNow(start(inspectAtDecider(participants, tx, instance)));
    const { state, branches } = view as TxView;
    return { state, branches };
  });
  assert.deepEqual(views, [
    { state: "forgotten", branches: [] },
    { state: "undecided", branches: [] },
  ]);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Participant } from "../participants/participant.ts";
import type { Participants } from "../participants/participants.ts";
import { branchId, txIdOf } from "../tx-id.ts";
import { inspectAtDecider } from "./decider-inspection.ts";
import { outcomeAt } from "./decider.ts";

const HOUR_MS = 3_600_000;
/** The clock of a ledger that is a year ahead. */
const clock = { nowMs: Date.now() + 365 * 24 * HOUR_MS };

/** A database without marker rows. */
const orders = {
  committed: () => Promise.resolve(new Set()),
  decide: () => Promise.resolve("aborted"),
} as Partial<Participant> as Participant;

test("a missing row means an abort only for as long as the database keeps rows", async () => {
  const outcomeAfter = (ms: number) => {
    const tx = txIdOf({ ledger: "l", deadlineMs: clock.nowMs - ms }, "1");
    return outcomeAt({ get: () => Promise.resolve(orders) }, branchId(tx, "orders"), clock);
  };
  assert.equal(await outcomeAfter(HOUR_MS), "aborted");
  assert.equal(await outcomeAfter(24 * HOUR_MS), undefined);
});

test("a visible commit is not the outcome until a write has reached the replica", async () => {
  const restarted = {
    committed: (txs: readonly string[]) => Promise.resolve(new Set(txs)),
    decide: () => Promise.reject(new Error("no replica")),
  } as Partial<Participant> as Participant;
  const tx = branchId(txIdOf({ ledger: "l", deadlineMs: clock.nowMs + HOUR_MS }, "1"), "orders");
  await assert.rejects(
    outcomeAt({ get: () => Promise.resolve(restarted) }, tx, clock),
    /no replica/,
  );
});

test("an old transaction is shown as forgotten only if its database has answered", async () => {
  const tx = txIdOf({ ledger: "l", deadlineMs: clock.nowMs - 24 * HOUR_MS }, "1");
  const stateWith = async (get: () => Promise<Participant>): Promise<string> => {
    const participants = { names: ["orders"], get } as unknown as Participants;
    return (await inspectAtDecider(participants, branchId(tx, "orders"), clock)).state;
  };
  assert.equal(await stateWith(() => Promise.resolve(orders)), "forgotten");
  assert.equal(await stateWith(() => Promise.reject(new Error("connection refused"))), "undecided");
});

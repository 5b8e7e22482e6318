import assert from "node:assert/strict";
import { test } from "node:test";

import type { Participant } from "../participants/participant.ts";
import { branchId, txIdOf } from "../tx-id.ts";
import { outcomeAt } from "./decider.ts";

const HOUR_MS = 3_600_000;

/** A database without marker rows. */
const orders = {
  committed: () => Promise.resolve(new Set()),
  decide: () => Promise.resolve("aborted"),
} as Partial<Participant> as Participant;

test("a missing row means an abort only for as long as the database keeps rows", async () => {
  const outcomeAfter = (ms: number) => {
    const tx = txIdOf({ ledger: "l", deadlineMs: Date.now() - ms }, "1");
    return outcomeAt({ get: () => Promise.resolve(orders) }, branchId(tx, "orders"));
  };
  assert.equal(await outcomeAfter(HOUR_MS), "aborted");
  assert.equal(await outcomeAfter(24 * HOUR_MS), undefined);
});

test("a visible commit is not the outcome until a write has reached the replica", async () => {
  const restarted = {
    committed: (txs: readonly string[]) => Promise.resolve(new Set(txs)),
    decide: () => Promise.reject(new Error("no replica")),
  } as Partial<Participant> as Participant;
  const tx = branchId(txIdOf({ ledger: "l", deadlineMs: Date.now() + HOUR_MS }, "1"), "orders");
  await assert.rejects(outcomeAt({ get: () => Promise.resolve(restarted) }, tx), /no replica/);
});

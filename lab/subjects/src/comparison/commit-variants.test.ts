import assert from "node:assert/strict";
import { test } from "node:test";

import { PaxosCommit, TwoPhaseCommit } from "@quorate/commit";

import { COORDINATOR, costsOf } from "./commit-costs.ts";
import { VARIANTS } from "./commit-variants.ts";
import { COMMITS } from "./commits.ts";
import { NODES } from "./measured.ts";

test("the table of variants has the same numbers of messages as the table of protocols", () => {
  const defaults = ["Two-phase, presumed abort: commit", "Three-phase commit", "Paxos Commit"];
  assert.deepEqual(
    defaults.map((name) => costsOf(VARIANTS.find((variant) => variant.name === name)!).messages),
    COMMITS.map(({ cost }) => cost(NODES).messages),
  );
});

test("with one acceptor, Paxos Commit is two-phase commit", () => {
  const votes = ["yes", "yes", "yes"] as const;
  const one = costsOf({ create: () => new PaxosCommit({ acceptors: [COORDINATOR] }), votes });
  const other = costsOf({ create: () => new TwoPhaseCommit(), votes });
  // A message from the coordinator to itself also counts as a message delay.
  assert.equal(one.delays, other.delays + 1);
});

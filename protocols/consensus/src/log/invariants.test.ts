import assert from "node:assert/strict";
import { test } from "node:test";

import type { Invariant } from "@quorate/kernel";

import { paxosInvariants } from "../paxos/multi/invariants.ts";
import { zabInvariants } from "../zab/invariants.ts";
import type { ObservedLog } from "./invariants.ts";

/** A node that has committed one entry of this term. */
function committed(term: number): ObservedLog {
  const entry = { term, kind: "command", data: Uint8Array.of(term) };
  const log = { base: { index: 0 }, at: () => entry };
  // The cast is safe, because the invariant under test reads only these two fields.
  return { commitIndex: 1, log } as unknown as ObservedLog;
}

test("a violation's message uses the engine's own word for a term", () => {
  const [paxos, zab] = [paxosInvariants(), zabInvariants()].map(([first]) => {
    // The first invariant in each engine's list is State Machine Safety.
    const safety = first as Invariant<ObservedLog>;
    safety.check!("n1", committed(1), true);
    return safety.check!("n2", committed(2), true);
  });
  assert.match(paxos!, /of round 2 at 1, where one of round 1/);
  assert.match(zab!, /of epoch 2 at 1, where one of epoch 1/);
});

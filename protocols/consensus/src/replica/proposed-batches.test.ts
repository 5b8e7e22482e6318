import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { ProposedBatches } from "./proposed-batches.ts";

test("a batch that is in the log is not proposed again", () => {
  const proposedBatches = new ProposedBatches();
  assert.ok(proposedBatches.admits({ client: "a", incarnation: 1, sequence: 1 }, 0));
  assert.ok(!proposedBatches.admits({ client: "a", incarnation: 1, sequence: 1 }, 0));
  assert.ok(proposedBatches.admits({ client: "b", incarnation: 1, sequence: 1 }, 0), "nodes are independent");
  assert.ok(!proposedBatches.admits({ client: "a", incarnation: 1, sequence: 5 }, 5), "nor one that was executed");
  assert.ok(proposedBatches.admits({ client: "a", incarnation: 2, sequence: 1 }, 0), "a new incarnation starts from 1");
});

test("a batch after a gap is proposed, and again when its predecessors were executed", () => {
  const proposedBatches = new ProposedBatches();
  assert.ok(proposedBatches.admits({ client: "a", incarnation: 1, sequence: 2 }, 0));
  assert.ok(proposedBatches.admits({ client: "a", incarnation: 1, sequence: 1 }, 0));
  assert.ok(proposedBatches.admits({ client: "a", incarnation: 1, sequence: 2 }, 0));
  assert.ok(!proposedBatches.admits({ client: "a", incarnation: 1, sequence: 2 }, 0));
});

test("a queue that is resent after every gap does not fill the log", () => {
  const QUEUE = 1000;
  const proposedBatches = new ProposedBatches();
  let proposed = 0;
  let executed = 0;
  const random = new Random(1);
  // Every seventh batch is lost, and its node resends from the first one that was not executed.
  while (executed < QUEUE) {
    const before = executed;
    for (let sequence = before + 1; sequence <= QUEUE; sequence++) {
      if (random.below(7) === 0 || !proposedBatches.admits({ client: "a", incarnation: 1, sequence }, before)) continue;
      proposed++;
      if (sequence === executed + 1) executed = sequence;
    }
  }
  assert.ok(proposed < 3 * QUEUE, `${proposed} proposals`);
});

test("after a rejection or a change of leader every batch is proposed", () => {
  const proposedBatches = new ProposedBatches();
  assert.ok(proposedBatches.admits({ client: "a", incarnation: 1, sequence: 1 }, 0));
  proposedBatches.clear();
  assert.ok(proposedBatches.admits({ client: "a", incarnation: 1, sequence: 1 }, 0));
});

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import type { LeaderContext } from "./context.ts";
import { Progress } from "./progress.ts";
import { leaderDefaults } from "./settings.ts";
import { ReadIndex } from "./read-index.ts";

function replicating(match: number): Progress {
  const progress = new Progress(match + 1, 0);
  progress.matched(match, 0);
  return progress;
}

test("a member is probed until an entry matches", () => {
  const progress = new Progress(10, 0);
  assert.equal(progress.state, "probe");
  progress.sent(12, 30);
  assert.equal(progress.hasRoom(9, 9), false, "with one message at a time");
  assert.equal(progress.next, 10, "from the same place");
  assert.equal(progress.matched(12, 0), true);
  assert.equal(progress.state, "replicate");
  assert.deepEqual([progress.match, progress.next], [12, 13]);
  assert.equal(progress.hasRoom(9, 9), true);
});

test("after a rejected probe, the leader continues at the hint, but never before a matching entry", () => {
  const progress = new Progress(10, 0);
  assert.equal(progress.rejected(9, 4), true);
  assert.equal(progress.next, 5);
  assert.equal(progress.rejected(9, 2), false, "an answer to an earlier probe is stale");
  const later = replicating(6);
  later.probeFrom(9);
  assert.equal(later.rejected(8, 2), true);
  assert.equal(later.next, 7);
});

test("a rejection below the matching entries is ignored as outdated", () => {
  const progress = replicating(6);
  progress.sent(8, 1);
  assert.equal(progress.rejected(6, 3), false);
  assert.equal(progress.state, "replicate");
  assert.equal(progress.rejected(8, 6), true);
  assert.equal(progress.state, "probe");
  assert.equal(progress.next, 7);
  assert.equal(progress.hasRoom(1, 1), true, "and the window is empty again");
});

test("the window is limited by messages and bytes, and cumulative acknowledgements free it", () => {
  const progress = replicating(0);
  progress.sent(1, 10);
  progress.sent(2, 10);
  progress.sent(3, 10);
  assert.equal(progress.hasRoom(3, 1000), false);
  assert.equal(progress.hasRoom(4, 30), false);
  assert.equal(progress.hasRoom(4, 31), true);
  progress.matched(2, 0);
  assert.equal(progress.hasRoom(2, 11), true);
  progress.matched(2, 0);
  assert.equal(progress.hasRoom(1, 1000), false, "a repeated acknowledgement frees nothing");
  progress.matched(3, 0);
  assert.equal(progress.hasInflight, false);
});

test("only an installed snapshot ends the wait for it, not a rejection or an old acknowledgement", () => {
  const progress = replicating(3);
  progress.awaitSnapshot();
  assert.equal(progress.rejected(5, 3), false);
  progress.matched(4, 10);
  assert.equal(progress.state, "snapshot");
  progress.matched(10, 10);
  assert.deepEqual([progress.state, progress.match, progress.next], ["replicate", 10, 11]);
});

test("with any answers, `match` never decreases and `next` stays above it", async () => {
  const step = fc.tuple(fc.nat(4), fc.nat(20), fc.nat(20));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const progress = new Progress(5, 0);
      let match = 0;
      let last = 5;
      for (const [kind, a, b] of steps) {
        if (kind === 0 && progress.hasRoom(4, 100)) progress.sent((last = progress.next + a), b);
        else if (kind === 1) progress.matched(Math.min(a, last), 0);
        else if (kind === 2) progress.rejected(a, b);
        else if (kind === 3) progress.awaitSnapshot();
        else progress.probeFrom(progress.match + 1 + a);
        assert.ok(progress.match >= match);
        assert.ok(progress.next > progress.match);
        ({ match } = progress);
      }
    }),
  );
});

const settings = leaderDefaults({ voters: ["a"] });

/** Admits the waiting reads at index 40. Nothing is held back, so the context needs no more than the time. */
function admit(reads: ReadIndex): boolean {
  return reads.admit({ now: 0 } as LeaderContext, 40, 0);
}

test("reads wait for a round that begins after they were requested", () => {
  const reads = new ReadIndex();
  assert.equal(admit(reads), false);
  reads.ask(1);
  reads.ask(2);
  reads.begin(0);
  assert.ok(admit(reads));
  reads.begin(1);
  reads.ask(3);
  assert.equal(admit(reads), false, "one round at a time");
  assert.equal(reads.confirm(1, settings), undefined);
  assert.deepEqual(reads.confirm(2, settings), { round: 2, index: 40, ids: [1, 2] });
  assert.equal(reads.confirm(2, settings), undefined, "once");
  assert.equal(admit(reads), true);
});

test("a later round confirms an earlier one", () => {
  const reads = new ReadIndex();
  reads.ask(1);
  assert.ok(admit(reads));
  for (let round = 0; round < 3; round++) reads.begin(round);
  assert.deepEqual(reads.confirm(3, settings)?.ids, [1]);
});

test("abandoned reads are returned once", () => {
  const reads = new ReadIndex();
  reads.ask(1);
  assert.ok(admit(reads));
  reads.begin(0);
  reads.ask(2);
  assert.deepEqual(reads.abandon(), [1, 2]);
  assert.deepEqual(reads.abandon(), []);
  assert.equal(reads.confirm(1, settings), undefined);
});

test("§4.2.1: a learner has caught up when its last round was short", () => {
  const learner = new Progress(101, 0);
  learner.matched(50, 0);
  learner.measureRound(150, 1000);
  assert.ok(!learner.isCaughtUp(1000, 500), "the first round is not over");
  learner.matched(100, 0);
  learner.measureRound(160, 3000);
  assert.ok(!learner.isCaughtUp(3000, 500), "it took too long");
  learner.matched(160, 0);
  learner.measureRound(170, 3300);
  assert.ok(learner.isCaughtUp(3300, 500), "the second took 300 ms");
  assert.ok(!learner.isCaughtUp(3900, 500), "the third takes too long");
  learner.matched(170, 0);
  learner.measureRound(170, 9000);
  assert.ok(learner.isCaughtUp(9000, 500), "with the whole log it has caught up");
  learner.beginPeriod();
  learner.beginPeriod();
  assert.ok(!learner.isCaughtUp(9000, 500), "but not if it does not answer");
});

test("raft-R36: entries that a member has lost no longer count as matching", () => {
  const member = replicating(10);
  member.lost(7);
  assert.deepEqual([member.match, member.next, member.state], [6, 7, "probe"]);
  member.lost(20);
  assert.equal(member.match, 6, "an outdated report changes nothing");
});

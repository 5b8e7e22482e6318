/** Values that the disk has lost (paxos-M27, paxos-M28). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { MalformedInput } from "@quorate/kernel";

import { makeBallot } from "../ballot.ts";
import { placeholderOf } from "./damage.ts";
import type { Record } from "./messages.ts";
import { initialConfiguration } from "../../membership/changes.ts";
import { b1, c2, Harness, run, value } from "./harness.fixture.ts";
import { Promises } from "./promises.ts";
import { type LostRun, Slots } from "./slots.ts";

const FIVE = { voters: ["a", "b", "c", "d", "e"] };

/** Records in which slots 1 to 3 were accepted from node b, and the disk has lost slot 2's value. */
const HOLE: readonly Record[] = [
  { type: "accepted", ballot: b1, index: 1, entries: [value("x")], commit: 1 },
  { type: "damaged", ballot: b1, index: 2, count: 1, commit: 2 },
  { type: "accepted", ballot: b1, index: 3, entries: [value("z")], commit: 3 },
];

function lost(index: number, ballot = b1): LostRun {
  return { ballot, index, count: 1 };
}

test("the placeholder of a record has its ballot and slots; a promise has no placeholder", () => {
  const accepted = { ballot: c2, index: 4, entries: [value("x"), value("y")], commit: 3 };
  const instead = { type: "damaged", ballot: c2, index: 4, count: 2, commit: 3 } as const;
  assert.deepEqual(placeholderOf({ type: "accepted", ...accepted }), instead);
  assert.deepEqual(placeholderOf(instead), instead);
  assert.equal(placeholderOf({ type: "promised", ballot: c2 }), undefined);
});

test("a lost slot is not learned, acknowledged or reported as a value, and its ballot stays promised", () => {
  const harness = new Harness({}, undefined, [...HOLE.slice(0, 1), { ...HOLE[1]!, ballot: c2 } as Record]);
  assert.deepEqual([...harness.paxos.damaged], [2]);
  assert.equal(harness.paxos.commitIndex, 1);
  assert.deepEqual(harness.paxos.promised, c2);
  harness.heartbeat(c2, 1, 2);
  harness.sync();
  assert.equal(harness.lastTo("c", "heartbeatAck").index, 1);
  harness.now += 2_000;
  harness.asks("b", makeBallot(3, "b"), 2);
  harness.sync();
  const { runs, lost: missing, through, last } = harness.lastTo("b", "promise");
  assert.deepEqual({ runs, missing, through, last }, { runs: [], missing: [lost(2, c2)], through: 2, last: 2 });
});

test("a follower has no view while it lacks a value that its disk has lost", () => {
  const views = [HOLE, HOLE.slice(0, 1)].map((records) => {
    const harness = new Harness({}, undefined, records);
    harness.heartbeat(c2, 1, 2);
    return harness.paxos.view;
  });
  assert.deepEqual(views, [undefined, "2/c/0"]);
});

test("each part of a promise reports the lost slots in its range", () => {
  const harness = new Harness({ appendBytes: 1 }, undefined, HOLE);
  for (const [from, expected] of [
    [1, { runs: [run(b1, 1, "x")], missing: [], through: 1 }],
    [2, { runs: [], missing: [lost(2)], through: 2 }],
    [3, { runs: [run(b1, 3, "z")], missing: [], through: 3 }],
  ] as const) {
    harness.asks("b", makeBallot(3, "b"), from);
    harness.sync();
    const { runs, lost: missing, through } = harness.lastTo("b", "promise");
    assert.deepEqual({ runs, missing, through }, expected);
  }
});

test("a value of the same or a higher ballot fills a lost slot, in whatever order promises arrive", () => {
  for (const [first, second] of [
    ["b", "c"],
    ["c", "b"],
  ] as const) {
    const harness = new Harness({}, FIVE);
    harness.prepare("b", "c", "d");
    harness.sync();
    harness.promise(first, first === "b" ? [] : [run(b1, 1, "x")], { lost: first === "b" ? [lost(1)] : [] });
    harness.promise(second, second === "b" ? [] : [run(b1, 1, "x")], { lost: second === "b" ? [lost(1)] : [] });
    assert.equal(harness.paxos.role, "leader");
    assert.deepEqual(harness.held, ["x"]);
  }
  const harness = new Harness({}, FIVE);
  harness.prepare("b", "c", "d");
  harness.sync();
  harness.promise("b", [], { lost: [lost(1)] });
  harness.promise("c", [run(c2, 1, "y")]);
  assert.deepEqual(harness.held, ["y"]);
});

test("a lost value of a higher ballot is ignored once three of five acceptors have not accepted it", () => {
  const harness = new Harness({}, FIVE);
  harness.prepare("b", "c", "d");
  harness.sync();
  harness.promise("b", [], { lost: [lost(1, c2)] });
  harness.promise("c", [run(b1, 1, "x")]);
  assert.equal(harness.paxos.role, "candidate", "b, d and e may have accepted the lost value");
  harness.promise("d");
  assert.equal(harness.paxos.role, "leader");
  assert.deepEqual(harness.held, ["x"], "a value chosen before is that of the lower ballot");
});

test("with small accept quorums, fewer lost values are enough to leave a slot in doubt", () => {
  const harness = new Harness({ quorums: { prepare: 4, accept: 2 } }, FIVE);
  harness.prepare("b", "c", "d");
  harness.sync();
  harness.promise("b", [], { lost: [lost(1)] });
  harness.promise("c");
  harness.promise("d");
  assert.equal(harness.paxos.role, "candidate", "b and e are an accept quorum");
  harness.promise("e");
  assert.equal(harness.paxos.role, "leader");
  assert.deepEqual(harness.held, ["noop"]);
});

test("a learner is asked for values that voters have lost, and its promise does not count", () => {
  const harness = new Harness({}, { voters: ["a", "b", "c"], learners: ["d"] });
  harness.prepare("b");
  harness.sync();
  assert.equal(harness.allTo("d", "prepare").length, 0);
  harness.promise("b", [], { lost: [lost(1)] });
  harness.fire("heartbeat");
  assert.equal(harness.allTo("d", "prepare").length, 1);
  harness.promise("d", [run(b1, 1, "x")], { commit: 1 });
  assert.equal(harness.paxos.commitIndex, 1);
  assert.equal(harness.paxos.role, "leader");
});

test("lost slots survive a checkpoint, unless its snapshot covers them", () => {
  const before = new Harness({}, undefined, HOLE);
  const { paxos } = before;
  const image = paxos.image(paxos.snapshotMeta(1));
  const after = new Harness({}, undefined, image).paxos;
  assert.deepEqual([...after.damaged], [2]);
  assert.deepEqual(after.promised, b1);
  const meta = { ...paxos.snapshotMeta(1), index: 2 };
  const covered = new Harness({}, undefined, [...image, { type: "snapshot", meta }]).paxos;
  assert.equal(covered.damaged.size, 0);
  assert.equal(covered.commitIndex, 2);
});

test("if a record of a chosen slot is lost, an earlier record still provides the value", () => {
  const again: Record = { type: "damaged", ballot: c2, index: 1, count: 1, commit: 1 };
  const harness = new Harness({}, undefined, [HOLE[0]!, again]);
  assert.equal(harness.paxos.damaged.size, 0);
  assert.equal(harness.paxos.commitIndex, 1);
});

test("a promise that reports more lost values than a message can name is rejected (paxos-J11)", () => {
  const runs = [{ ballot: b1, index: 1, count: 2 ** 40 }];
  assert.throws(() => new Promises().addLost("b", runs, 0), MalformedInput);
});

test("values far beyond the chosen slots take no memory for the slots between (paxos-M8)", () => {
  const slots = new Slots(initialConfiguration({ voters: ["a"] }));
  assert.equal(slots.accept(run(b1, 2 ** 40, "x"), 0), undefined);
  assert.equal(slots.lastIndex, 0);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { maximum } from "../example/maximum-subject.ts";
import type { Subject } from "../subject.ts";
import { DecisionLog, decisionsOf, leaveOut, type TimeSpan } from "./decision-log.ts";
import { runOfSeed } from "./seeds.ts";
import { token } from "./intervention.ts";
import { play } from "./play.ts";

function tokens(decisionLog: DecisionLog, without: TimeSpan): readonly string[] {
  return decisionsOf(leaveOut(decisionLog.entries, without)).map(token);
}

test("after a removed time span, decisions are counted from its start", () => {
  const decisionLog = new DecisionLog();
  decisionLog.answer(5, "message", "n1.n2", 7, false);
  decisionLog.answer(12, "message", "n1.n2", 8, false);
  decisionLog.answer(29, "message", "n1.n2", 9, false);
  decisionLog.answer(31, "message", "n1.n2", 1, true);
  decisionLog.answer(32, "message", "n1.n2", 4, false);
  decisionLog.act(40, { type: "heal" });
  const expected = ["message.n1.n2.0.7", "message.n1.n2.2.4", "20.heal"];
  assert.deepEqual(tokens(decisionLog, { from: 10, to: 30 }), expected);
});

test("faults that are active at the end of a removed time span are injected at its start", () => {
  const decisionLog = new DecisionLog();
  decisionLog.act(1, { type: "crash", node: "n1" });
  decisionLog.act(2, { type: "stall", node: "n2" });
  decisionLog.act(11, { type: "start", node: "n1" });
  decisionLog.act(12, { type: "crash", node: "n3" });
  decisionLog.act(13, { type: "partition", way: "in", side: ["n2"] });
  decisionLog.act(14, { type: "pause", node: "n1" });
  decisionLog.act(15, { type: "resume", node: "n1" });
  decisionLog.act(20, { type: "clog", node: "n1", ms: 25 });
  decisionLog.act(31, { type: "release", node: "n2" });
  assert.deepEqual(tokens(decisionLog, { from: 10, to: 30 }), [
    "1.crash.n1",
    "2.stall.n2",
    "10.partition.in.n2",
    "10.crash.n3",
    "10.start.n1",
    "10.clog.n1.15",
    "11.release.n2",
  ]);
});

test("removing a time span without decisions changes nothing", () => {
  const subject: Subject = maximum;
  const run = runOfSeed(subject, 3, { given: {}, scenario: "swarm" });
  const { decisions, entries } = play(subject, run, { record: true });
  assert.ok(decisions.length > 100);
  assert.deepEqual(decisionsOf(leaveOut(entries, { from: 1e9, to: 2e9 })), decisions);
});

test("removed decisions are omitted, and the others keep their numbers", () => {
  const decisionLog = new DecisionLog();
  decisionLog.answer(1, "message", "n1.n2", 5, false);
  decisionLog.answer(2, "message", "n1.n2", 1, true);
  decisionLog.act(3, { type: "crash", node: "n2" });
  decisionLog.answer(4, "message", "n1.n2", 6, false);
  const [first, , crash] = decisionLog.entries;
  assert.ok(first !== undefined && crash !== undefined);
  const left = decisionsOf(decisionLog.entries, new Set([first, crash]));
  assert.deepEqual(left.map(token), ["message.n1.n2.2.6"]);
});

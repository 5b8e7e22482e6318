import assert from "node:assert/strict";
import { test } from "node:test";

import { report } from "./page.ts";
import { type Seen, seenIn, verdictOf } from "./results.ts";

const CALM = seenIn(["succeeded 3"], 0, true);

function verdict(quorate: Partial<Seen>, original: Partial<Seen>): string {
  return verdictOf({ date: "", quorate: { ...CALM, ...quorate }, original: { ...CALM, ...original } });
}

test("a client's lines are summed up", () => {
  const lines = [
    "ready",
    "succeeded 4200",
    "failed 30 no leader",
    "lost session",
    "failed 7 no leader",
    "lost leadership",
  ];
  assert.deepEqual(seenIn(lines, 2, true), {
    calls: 3,
    failedCalls: 2,
    lostSessions: 1,
    lostLeaderships: 1,
    reconnections: 2,
    longestWaitMs: 4200,
    hasRecovered: true,
    errors: { "no leader": 2 },
  });
});

test("a result counts as worse with one more lost session or leadership, clearly more failed calls, or no recovery", () => {
  assert.equal(verdict({ lostSessions: 1 }, { failedCalls: 50 }), "worse");
  assert.equal(verdict({ lostLeaderships: 1 }, {}), "worse");
  assert.equal(verdict({ hasRecovered: false }, { lostSessions: 1 }), "worse");
  assert.equal(verdict({ failedCalls: 6 }, {}), "worse");
  assert.equal(verdict({ failedCalls: 5 }, {}), "same");
  assert.equal(verdict({ failedCalls: 50 }, { failedCalls: 40 }), "same");
  assert.equal(verdict({}, { failedCalls: 6 }), "better");
});

test("the report names the cases in which Quorate does worse", () => {
  const lost = { date: "2027-01-01", quorate: { ...CALM, failedCalls: 9 }, original: CALM };
  const page = report({ "go/kill/leader/5s": lost });
  assert.match(page, /worse in 1: `go\/kill\/leader\/5s`/);
  assert.match(page, /^\| go \| kill \| leader \| 5 s \| 9 \/ 0 \|.*\*\*worse\*\* \|$/m);
});

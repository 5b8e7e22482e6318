import assert from "node:assert/strict";
import { test } from "node:test";

import type { Answer, Entry } from "./decision-log.ts";
import { answersOf, TimedAnswers } from "./timed-answers.ts";

const NODES = ["n1", "n2"];
/** The number of the link from n1 to n2. */
const LINK = 1;

function delayed(at: number, value: number): Answer {
  return { type: "answer", at, kind: "message", on: "n1.n2", value, isDefault: value === 1 };
}

/** Returns the delays that messages from n1 to n2 get when they are sent at these times. */
function asked(
  times: readonly number[],
  entries: readonly Entry[],
  leewayMs: number,
  gone: readonly Entry[] = [],
): readonly (number | undefined)[] {
  const clock = { now: 0 };
  const past = { recorded: answersOf(NODES, entries), gone: new Set(gone), leewayMs };
  const answers = new TimedAnswers(past, clock);
  return times.map((now) => {
    clock.now = now;
    return answers.next("message", LINK);
  });
}

test("an additional or missing choice does not affect the results of later ones", () => {
  const past = [delayed(10, 7), delayed(20, 1), delayed(30, 9)];
  assert.deepEqual(asked([10, 15, 20, 30], past, 3), [7, undefined, undefined, 9]);
  assert.deepEqual(asked([10, 30], past, 3), [7, 9]);
});

test("a choice gets its recorded result although it is made slightly earlier or later", () => {
  const past = [delayed(10, 7), delayed(30, 9)];
  assert.deepEqual(asked([13, 27], past, 3), [7, 9]);
  assert.deepEqual(asked([14, 26], past, 3), [undefined, undefined]);
});

test("choices at the same time get their results in order", () => {
  assert.deepEqual(asked([10, 10, 10], [delayed(10, 7), delayed(10, 8)], 0), [7, 8, undefined]);
});

test("a choice whose recorded result was removed gets the default, and later choices keep theirs", () => {
  const past = [delayed(10, 7), delayed(10, 8)];
  assert.deepEqual(asked([10, 10], past, 3, past.slice(0, 1)), [undefined, 8]);
});

test("results for another link or timer are not used", () => {
  const election: Answer = { ...delayed(10, 7), kind: "timer", on: "n1.election" };
  const backwards = { ...delayed(10, 7), on: "n2.n1" };
  assert.deepEqual(asked([10], [election, backwards], 3), [undefined]);
  const clock = { now: 10 };
  const past = { recorded: answersOf(NODES, [election]), gone: new Set<Entry>(), leewayMs: 3 };
  assert.equal(new TimedAnswers(past, clock).next("timer", "0 election"), 7);
});

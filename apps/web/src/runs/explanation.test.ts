import assert from "node:assert/strict";
import { test } from "node:test";

import { routeAt } from "../page/address.ts";
import { EXAMPLES } from "../page/run-examples.ts";
import { LONGEST_MS } from "../play/session.ts";
import { explain } from "./explanation.ts";

const TOO_LONG = /it has \d+ steps in \d+ ms; quorate replay --shrink makes it shorter/;

async function example() {
  const { display, run } = await routeAt(EXAMPLES[0]![1]);
  return { display, run, whole: explain(display.subject, run) };
}

test("a run that lasts too long is refused", async () => {
  const idle = await routeAt("two-phase@1,seed=1,scenario=manual");
  const explainUntil = (until: number) => explain(idle.display.subject, { ...idle.run, until });
  assert.equal(explainUntil(LONGEST_MS).endMs, LONGEST_MS);
  assert.throws(() => explainUntil(LONGEST_MS + 1), TOO_LONG);
});

test("a run of too many steps is refused", async () => {
  const { display, run, whole } = await example();
  assert.equal(explain(display.subject, run, { steps: whole.steps }).steps, whole.steps);
  assert.throws(() => explain(display.subject, run, { steps: whole.steps - 1 }), TOO_LONG);
});

test("a run that is too long to be traced keeps its violation, without the causes", async () => {
  const { display, run, whole } = await example();
  assert.ok(whole.finding !== undefined && whole.causes.length > 0);
  assert.deepEqual(explain(display.subject, run, { traced: 10 }), { ...whole, causes: [], correct: undefined });
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { Turn } from "./turn.ts";

test("a write that a step schedules runs in the same turn, while other nested callbacks wait for the next one", () => {
  const iterations: (() => void)[] = [];
  const turn = new Turn((run) => iterations.push(run));
  const done: string[] = [];
  const iterate = (): readonly string[] => {
    iterations.shift()!();
    return done.splice(0);
  };

  turn.whenDrained(() => turn.atEnd(() => done.push("write")));
  assert.deepEqual(iterate(), ["write"]);
  assert.equal(iterations.length, 0);

  turn.whenDrained(() => turn.whenDrained(() => done.push("later step")));
  assert.deepEqual([iterate(), iterate()], [[], ["later step"]]);

  turn.atEnd(() => turn.atEnd(() => done.push("later write")));
  assert.deepEqual([iterate(), iterate()], [[], ["later write"]]);
  assert.equal(iterations.length, 0);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { OneAtATime } from "./one-at-a-time.ts";

test("a task starts when the task before it has ended, also after a failure", async () => {
  const turns = new OneAtATime();
  const events: string[] = [];
  const first = turns.run(async () => {
    await new Promise(setImmediate);
    events.push("first ends");
    throw new Error("failed");
  });
  const second = turns.run(async () => events.push("second starts"));
  await assert.rejects(first, /failed/);
  assert.equal(await second, 2);
  assert.deepEqual(events, ["first ends", "second starts"]);
});

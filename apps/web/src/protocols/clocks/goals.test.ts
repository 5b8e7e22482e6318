import assert from "node:assert/strict";
import { test } from "node:test";

import { newRun, Session } from "../../play/session.ts";
import { loadDisplay } from "../catalogue.ts";

test("each goal of the vector clocks is reached by following its task, and not before", async () => {
  const display = (await loadDisplay("vector-clocks"))!;
  const session = new Session(display, newRun(display, 1));
  const reachedAfter = (...requests: readonly string[]): number => {
    for (const [node = "", ...words] of requests.map((request) => request.split(" "))) {
      session.ask(node, words);
      session.seek(session.nowMs + 60);
    }
    return session.goalsReached;
  };
  display.opening!(session);
  session.seek(60);
  assert.equal(reachedAfter("n1 write a"), 0);
  assert.equal(reachedAfter("n2 write b"), 1);
  assert.equal(reachedAfter("n1 send n2"), 2);
  assert.equal(reachedAfter("n2 write c"), 3);
  session.act(...display.buttons!(session.frame, undefined)[0]!.actions);
  assert.equal(reachedAfter("n1 write d", "n1 send n2"), 3);
  assert.equal(reachedAfter("n2 write e"), 4);
  assert.equal(display.headline(session.frame).text, "Timestamps lose e; siblings keep it");
});

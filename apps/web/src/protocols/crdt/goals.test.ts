import assert from "node:assert/strict";
import { test } from "node:test";

import { newRun, Session } from "../../play/session.ts";
import { loadDisplay } from "../catalogue.ts";

test("each goal of the text CRDT is reached by following its task, and not before", async () => {
  const display = (await loadDisplay("crdt-text"))!;
  const session = new Session(display, newRun(display, 1));
  const reachedAfter = (ms: number): number => {
    session.seek(session.nowMs + ms);
    return session.goalsReached;
  };
  display.opening!(session);
  assert.equal(reachedAfter(60), 0);
  session.ask("n2", ["1", "4", "0", "!"]);
  assert.equal(reachedAfter(60), 1);
  session.ask("n1", ["0", "0", "1"]);
  assert.equal(reachedAfter(60), 2);
  session.act({ type: "partition", way: "both", side: ["n3"] });
  session.ask("n3", ["0", "0", "0", "J"]);
  assert.equal(reachedAfter(60), 2);
  session.ask("n1", ["2", "0", "0", "?"]);
  assert.equal(reachedAfter(300), 3);
  session.act({ type: "heal" });
  assert.equal(reachedAfter(300), 4);
  for (const { view } of session.frame.nodes) assert.match(display.stateText(view), /^"Jello!\?", /);
});

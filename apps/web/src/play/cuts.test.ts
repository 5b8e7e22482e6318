import assert from "node:assert/strict";
import { test } from "node:test";

import { display } from "../protocols/raft/display.ts";
import { reconnecting, toggling } from "./cuts.ts";
import { newRun, Session } from "./session.ts";

/** Returns a session in which the leader n2 and the follower n5 are each isolated. */
function isolated(): Session {
  const session = new Session(display, newRun(display, 7));
  session.seek(400);
  session.act({ type: "partition", way: "both", side: ["n2"] }, { type: "partition", way: "both", side: ["n5"] });
  return session;
}

/**
 * Returns the nodes that n2's messages reach from now on, and checks that the page shows the same nodes as reachable.
 */
function reached(session: Session): readonly string[] {
  const sinceMs = session.nowMs;
  session.seek(sinceMs + 200);
  const { frame } = session;
  const flights = frame.flights(sinceMs).filter(({ from }) => from === "n2");
  for (const { to, arrivesMs } of flights) assert.equal(arrivesMs === undefined, frame.isCut("n2", to), to);
  return [...new Set(flights.flatMap(({ to, arrivesMs }) => (arrivesMs === undefined ? [] : [to])))].toSorted();
}

test("a node that is reconnected reaches all nodes that are not isolated themselves", () => {
  const session = isolated();
  session.act(...reconnecting(session.frame.cuts, "n2"));
  assert.deepEqual(reached(session), ["n1", "n3", "n4"]);
});

test("one link of an isolated node is repaired, and cut again", () => {
  const session = isolated();
  const toggle = (): void => session.act(...toggling(session.frame.cuts, session.recording.nodes, "n2", "n3"));
  toggle();
  assert.deepEqual(reached(session), ["n3"]);
  toggle();
  assert.deepEqual(reached(session), []);
});

test("the calm action ends the cuts, pauses and stalls among the nodes that it names", () => {
  const session = isolated();
  session.act({ type: "pause", node: "n1" }, { type: "stall", node: "n1" });
  session.act({ type: "calm", outside: "deaf", core: ["n1", "n2", "n3"] });
  const { isPaused, isStalled } = session.frame.node("n1");
  assert.deepEqual([isPaused, isStalled], [false, false]);
  assert.deepEqual(reached(session), ["n1", "n3"]);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Frame } from "../../play/frame.ts";
import { newRun, Session } from "../../play/session.ts";
import { display } from "./display.ts";
import { spreadOf } from "./spread.ts";
import { countsOf } from "./topic.ts";
import type { GossipView } from "./view.ts";

test("the goals follow an event, a false suspicion and a crash, and the chart has the same counts as the grid", () => {
  const game = new Session(display, newRun(display, 1, { nodes: 20 }));
  const reach = (goals: number): void => {
    while (game.goalsReached < goals) {
      assert.ok(game.nowMs < 60_000);
      game.seek(game.nowMs + 130);
      const frame = game.frame as Frame<GossipView>;
      const { counts } = spreadOf(frame);
      for (const belief of ["informed", "suspect", "dead", "refuted"] as const) {
        assert.equal(counts.get(belief)?.at(-1) ?? 0, countsOf(frame)[belief]);
      }
    }
    assert.equal(game.goalsReached, goals);
  };
  display.opening!(game);
  reach(1);
  game.act({ type: "pause", node: "n7" });
  reach(2);
  game.act({ type: "resume", node: "n7" });
  reach(3);
  game.act({ type: "crash", node: "n8" });
  reach(4);
});

/** Checks every story against runs of the real protocols, and checks that it explains things before it shows them. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { PROTOCOLS } from "../protocols/catalogue.ts";
import { STORIES, storyOf } from "./catalogue.ts";
import { Pace } from "./pace.ts";
import { type Beat, perform, visibleCards } from "./performance.ts";
import { cardText, type Step } from "./story.ts";

/** Everything that the reader can read in a step's picture, at its beginning and at its end. */
function pictureText(beat: Beat): string {
  const cards = [beat.fromMs, beat.toMs].flatMap((ms) => Array.from(visibleCards(beat, ms).values()));
  const labels = cards.flatMap(({ rows = [] }) => rows.map(({ label }) => label));
  return [...cards.map(cardText), ...labels, ...beat.trips.map(({ label }) => label)].join(" | ");
}

function assertTermsComeFirst(beats: readonly Beat[]): void {
  const seen = beats.map((beat) => `${beat.step.text} | ${pictureText(beat)}`);
  for (const [i, { step }] of beats.entries()) {
    for (const [, term = ""] of step.text.matchAll(/\*(.+?)\*/g)) {
      const pattern = new RegExp(`(?<![\\w-])${term.replace(/s$/, "")}s?(?![\\w-])`, "i");
      const early = seen.slice(0, i).find((text) => pattern.test(text));
      assert.equal(early, undefined, `"${term}" appears before step ${i + 1} introduces it`);
    }
  }
}

for (const listing of STORIES) {
  test(`${listing.name}: each step is true in the run, and uses only what has been introduced`, async () => {
    // `perform` throws if a claim is false. After a change to a protocol, another seed in the scene's run may mend it.
    const beats = await perform((await listing.load()).story);
    assertTermsComeFirst(beats);
    assert.equal(visibleCards(beats[0]!, beats[0]!.toMs).size, 1, "a story begins with one server");
    for (const beat of beats) {
      const { text, state, messages } = beat.step;
      assert.ok(state !== undefined || messages !== undefined, `"${text}" claims nothing`);
      assert.doesNotMatch(text, /[.?!] /, "a step is one sentence");
      assert.equal(new Pace(beat).clockAt(6_000), Infinity, `"${text}" plays for too long`);
      const cards = visibleCards(beat, beat.toMs);
      assert.ok(
        beat.trips.every(({ from, to }) => cards.has(from) && cards.has(to)),
        `"${text}" has a message to or from a hidden actor`,
      );
    }
  });
}

test("a step whose claim is false is rejected", async () => {
  const { scenes } = (await storyOf("raft")!.load()).story;
  const claiming = (step: Omit<Step, "text">) => {
    return perform({ scenes: [{ ...scenes[1]!, steps: [{ text: "A claim", ...step }] }] });
  };
  await claiming({ state: { n1: /leader/ }, messages: ["n1>n2 heartbeat"] });
  await assert.rejects(claiming({ state: { n2: /leader/ } }), /n2 is "follower/);
  await assert.rejects(claiming({ messages: ["n1>n2 heartbeat ✕"] }), /no message/);
  await assert.rejects(claiming({ state: { n1: /follower/ }, lastsMs: 1_000 }), /n1 is "candidate/);
});

test("every protocol of the lab has a story", () => {
  assert.deepEqual(
    PROTOCOLS.filter(({ name }) => storyOf(name) === undefined),
    [],
  );
});

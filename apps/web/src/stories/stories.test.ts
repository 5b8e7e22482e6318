/**
 * Checks every story against runs of the real protocols, and checks that it explains things before it shows them, and
 * that its pictures show what its sentences are about.
 */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";

import { type ComponentChildren, isValidElement, toChildArray } from "preact";

import { PROTOCOLS } from "../protocols/catalogue.ts";
import { STORIES, storyOf } from "./catalogue.ts";
import { type Figure, overlap } from "./figure.tsx";
import { Pace } from "./pace.ts";
import { simulateStory, visibleCards } from "./simulate-story.ts";
import { figuresOf, momentOf, WIDTHS } from "./picture.tsx";
import { type Beat, cardText, type Step } from "./story.ts";

/** Returns the texts that a figure draws. Its components have no state, so they can simply be called. */
function wordsIn(art: ComponentChildren): readonly string[] {
  return toChildArray(art).flatMap((child) => {
    if (!isValidElement(child)) return `${child}`;
    const { type, props } = child;
    // The cast is safe because the pictures use no class components.
    return wordsIn(typeof type === "string" ? props.children : (type as (props: unknown) => ComponentChildren)(props));
  });
}

function figuresAt(beat: Beat, clockMs: number, width: number = WIDTHS.narrowest): readonly Figure[] {
  return figuresOf(momentOf(beat, clockMs, width));
}

/** Everything that the reader can read in a step's picture, at its beginning and at its end. */
function pictureText(beat: Beat): string {
  const cards = [beat.fromMs, beat.toMs].flatMap((ms) => Array.from(visibleCards(beat, ms).values()));
  const labels = cards.flatMap(({ rows = [] }) => rows.map(({ label }) => label));
  const drawn = [beat.fromMs, Infinity].flatMap((ms) => figuresAt(beat, ms).flatMap(({ art }) => wordsIn(art)));
  return [...cards.map(cardText), ...labels, ...drawn, ...beat.trips.map(({ label }) => label)].join(" | ");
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

/** Lists what is wrong with the picture in which a step ends. */
function faultsOf(beat: Beat, width: number): readonly string[] {
  const figures = figuresAt(beat, Infinity, width).filter(({ isScenery }) => !isScenery);
  const [subject] = beat.step.about.split(" ");
  const largest = (isSubject: boolean): number => {
    return Math.max(
      0,
      ...figures.flatMap((each) => ((each.name === subject) === isSubject ? each.width * each.height : [])),
    );
  };
  return [
    ...(largest(true) >= largest(false) ? [] : [`${subject} is not the largest figure`]),
    ...figures.flatMap((a, i) => {
      return figures.slice(i + 1).flatMap((b) => (overlap(a, b, -1) ? `${a.key} covers ${b.key}` : []));
    }),
  ];
}

/** Performs each story only once, because several tests look at it. */
const performances = new Map<string, Promise<readonly Beat[]>>();

function beatsOf(name: string): Promise<readonly Beat[]> {
  const listing = STORIES.find((each) => each.name === name)!;
  if (!performances.has(name))
    performances.set(
      name,
      listing.load().then(({ story }) => simulateStory(story)),
    );
  return performances.get(name)!;
}

for (const listing of STORIES) {
  test(`${listing.name}: each step is true in the run, and uses only what has been introduced`, async () => {
    // `simulateStory` throws if a claim is false. After a change to a protocol, another seed in the scene's run may
    // mend it.
    const beats = await beatsOf(listing.name);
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

  test(`${listing.name}: the subject of each step is its largest figure, and no figure covers another`, async () => {
    const faults = (await beatsOf(listing.name)).flatMap((beat, i) => {
      // A step must also be drawable while it plays.
      for (const part of [0.25, 0.5, 0.75]) figuresAt(beat, beat.fromMs + part * (beat.toMs - beat.fromMs));
      return [WIDTHS.narrowest, 600, WIDTHS.widest].flatMap((width) => {
        return faultsOf(beat, width).map((fault) => `step ${i + 1} at ${width} px: ${fault}`);
      });
    });
    assert.deepEqual(faults, []);
  });
}

/** Returns the figures with a name at the end of the first step whose sentence has some words. */
async function drawn(story: string, words: string, name: string): Promise<readonly Figure[]> {
  const beat = (await beatsOf(story)).find(({ step }) => step.text.includes(words))!;
  return figuresAt(beat, Infinity).filter((figure) => figure.name === name);
}

test("the money leaves Ada's account, waits, and then reaches Bob's or returns", async () => {
  const sideOf = async (words: string) => Math.sign((await drawn("two-phase", words, "money"))[0]!.x);
  assert.deepEqual(
    await Promise.all(["decides for everyone", "In phase one", "In phase two", "undoes its half"].map(sideOf)),
    [-1, 0, 1, -1],
  );
});

test("Bob's account shows the money only after the commit", async () => {
  const balancesAt = async (words: string) =>
    (await drawn("two-phase", words, "account")).flatMap(({ art }) => wordsIn(art));
  assert.deepEqual(await balancesAt("In phase one"), ["Ada: on hold", "Bob: $0"]);
  assert.deepEqual(await balancesAt("In phase two"), ["Ada: $0", "Bob: $10"]);
});

test("a fork is drawn as two blocks of the same height, one below the other", async () => {
  const [one, other] = (await drawn("blockchain", "*fork*", "block")).filter(({ art }) =>
    wordsIn(art).includes("block 2"),
  );
  assert.equal(one!.x, other!.x);
  assert.ok(one!.y < other!.y);
});

test("two concurrent stamps are compared entry by entry", async () => {
  const [stamps] = await drawn("vector-clocks", "*concurrent*", "stamps");
  assert.equal(wordsIn(stamps!.art).join(" "), "n1 n2 pizza's stamp 1 0 sushi's stamp 0 > 1 < concurrent");
});

test("each story's introduction and tasks are pages of the documentation", () => {
  const pages = STORIES.flatMap(({ introduction, tasks }) => Object.keys(tasks).concat(introduction));
  const missing = pages.filter((page) => !existsSync(new URL(`../../../../docs/${page}.md`, import.meta.url)));
  assert.deepEqual(missing, []);
});

test("a step whose claim is false is rejected", async () => {
  const { scenes } = (await storyOf("raft")!.load()).story;
  const claiming = (step: Omit<Step, "text" | "about">) => {
    return simulateStory({ scenes: [{ ...scenes[1]!, steps: [{ text: "A claim", about: "log", ...step }] }] });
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

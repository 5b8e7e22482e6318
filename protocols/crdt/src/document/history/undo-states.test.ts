/** With a single user, undo walks back through the document's earlier states, and redo walks forward again. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { UndoManager } from "../index.ts";
import { type Edit, OurPeer } from "../peers.fixture.ts";
import { randomEdit } from "../random-edit.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 500);
const STEPS = 12;

const KINDS: Readonly<Record<string, readonly Edit["type"][]>> = {
  text: ["insert", "delete"],
  "formatted text": ["insert", "delete", "format", "embed"],
  arrays: ["push", "nest", "drop", "into"],
  maps: ["set", "unset", "setNested"],
  XML: ["element", "remove", "attribute"],
  "all types": [
    ...(["insert", "delete", "format", "embed", "push", "nest", "drop", "into"] as const),
    ...(["set", "unset", "setNested", "element", "remove", "attribute"] as const),
  ],
};

function draw(random: Random, kinds: readonly Edit["type"][]): Edit {
  for (;;) {
    const edit = randomEdit(random, true);
    if (kinds.includes(edit.type)) return edit;
  }
}

for (const [title, kinds] of Object.entries(KINDS)) {
  test(`undo returns to each earlier state in turn: ${title}`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) session(seed, kinds);
  });
}

function session(seed: number, kinds: readonly Edit["type"][]): void {
  const random = new Random(seed);
  const peer = new OurPeer(1);
  let now = 0;
  // In half of the sessions, an undo step consists of several edits.
  const most = random.chance(1, 2) ? 4 : 1;
  const undo = new UndoManager(peer.doc, { now: () => now });
  // `past` has the states before the present one, and `future` the states that were undone.
  const past: string[] = [];
  const future: string[] = [];
  let present = shown(peer);
  /** Whether any of these states differs from the present one, so that an undo or redo would be visible. */
  const leads = (states: readonly string[]): boolean => states.some((state) => state !== present);
  /**
   * Undoes or redoes one step, and checks the result. If that step has no visible effect, the undo manager may also
   * perform the next one.
   */
  const walk = (what: "undo" | "redo"): void => {
    const [from, to] = what === "undo" ? [past, future] : [future, past];
    const before = present;
    assert.ok(undo[what](), `seed ${seed}: there is a step to ${what}`);
    const now = shown(peer);
    do {
      to.push(present);
      present = from.pop()!;
    } while (present !== now && present === before && from.length > 0);
    assert.equal(now, present, `seed ${seed}: ${what}, ${from.length} left`);
  };
  for (let step = 0; step < STEPS; step++) {
    if (leads(past) && random.chance(1, 3)) walk("undo");
    else if (leads(future) && random.chance(1, 3)) walk("redo");
    else {
      peer.take();
      now += 1000;
      for (let left = 1 + random.below(most); left > 0; left--) peer.run(draw(random, kinds));
      if (peer.take().length === 0) continue;
      past.push(present);
      present = shown(peer);
      future.length = 0;
    }
  }
  for (const what of ["undo", "redo"] as const) {
    const from = what === "undo" ? past : future;
    while (leads(from)) walk(what);
  }
}

function shown(peer: OurPeer): string {
  return JSON.stringify(peer.state());
}

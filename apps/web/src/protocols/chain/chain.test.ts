import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeRun } from "@quorate/lab";

import type { Frame } from "../../play/frame.ts";
import { newRun, Session } from "../../play/session.ts";
import type { Display } from "../display.ts";
import { display as authority } from "./authority.ts";
import { layoutOf } from "./layout.ts";
import { display as stake } from "./stake.ts";
import type { ChainView } from "./view.ts";
import { display as work } from "./work.ts";

function sessionOf(display: Display, seed: number): Session {
  return new Session(display, newRun(display, seed));
}

function headline({ display, frame }: Session): string {
  return display.headline(frame).text;
}

function playUntil(game: Session, holds: () => boolean): void {
  while (!holds()) {
    assert.ok(game.nowMs < Math.min(60_000, game.endMs), headline(game));
    game.seek(game.nowMs + 200);
  }
}

function press(game: Session, label: string, selected?: string): void {
  const [button] = game.display.buttons!(game.frame, selected);
  assert.equal(button?.label, label);
  game.act(...button.actions);
}

for (const display of [work, authority]) {
  test(`${display.title}: the buttons lead to a double spend, whenever they are pressed`, () => {
    for (const atMs of [4_000, 6_000]) {
      const game = sessionOf(display, 22);
      game.seek(atMs);
      press(game, "Double spend");
      playUntil(game, () => game.goalsReached === 2);
      press(game, "Publish branch");
      playUntil(game, () => game.goalsReached === 3);
      game.seek(game.nowMs + 5_000);
      assert.equal(headline(game), "Double spend: the payment to the shop is gone");
    }
  });
}

test("an attack that is published too early fails", () => {
  const game = sessionOf(work, 1);
  game.seek(2_000);
  press(game, "Double spend");
  game.seek(10_000);
  press(game, "Publish branch");
  game.seek(12_000);
  assert.match(work.headline(game.frame as Frame<ChainView>).explanation, /^The attack has failed/);
  assert.equal(game.goalsReached, 1);
});

test("a validator that signs twice is slashed, and the others halt without two thirds", () => {
  const game = sessionOf(stake, 1);
  game.seek(2_500);
  press(game, "Make n2 sign twice", "n2");
  playUntil(game, () => game.goalsReached === 2);
  assert.equal(headline(game), "n2 is slashed");
  game.act({ type: "crash", node: "n1" });
  playUntil(game, () => game.goalsReached === 3);
  assert.equal(headline(game), "The chain halts");
  game.act({ type: "start", node: "n1" });
  playUntil(game, () => game.goalsReached === 4);
});

test("the tree of a failing seed has both final blocks, also where there is little room", () => {
  const line = "proof-of-stake@1,nodes=5,faulty=1,bug=decides-by-majority,seed=1,scenario=calm";
  const game = new Session(stake, decodeRun(line, stake.subject));
  game.seek(Infinity);
  const frame = game.frame as Frame<ChainView>;
  const { blocks } = layoutOf(frame, () => undefined, { columns: 2, rows: 2 });
  const finals = [...blocks.values()].filter(({ status }) => status === "final");
  assert.ok(new Set(finals.map(({ column }) => column)).size < finals.length);
});

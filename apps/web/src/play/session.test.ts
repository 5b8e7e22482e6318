import assert from "node:assert/strict";
import { suite, test } from "node:test";

import { decodeRun, play } from "@quorate/lab";

import { loadDisplay, PROTOCOLS } from "../protocols/catalogue.ts";
import { newRun, Session } from "./session.ts";

async function session(protocol: string, seed: number = 1): Promise<Session> {
  const display = (await loadDisplay(protocol))!;
  return new Session(display, newRun(display, seed));
}

const LOGS = PROTOCOLS.filter(({ name }) => ["raft", "paxos", "zab"].includes(name));

for (const { name, title } of LOGS) {
  suite(title, () => {
    test("a leader is elected, and a write is committed", async () => {
      const game = await session(name);
      game.seek(1_500);
      const { display } = game;
      assert.equal(display.headline(game.frame).tone, "good");
      game.operate(display.operations[0]!, display.target(game.frame)!);
      game.seek(1_700);
      assert.equal(game.frame.operations[0]!.response?.isServed, true);
      assert.ok(game.goalsReached >= 2);
    });

    test("a moment's replay line gives the same run in the lab", async () => {
      const game = await session(name);
      game.seek(1_000);
      game.act({ type: "crash", node: game.display.target(game.frame)! });
      game.seek(2_000);
      const { subject } = game.display;
      const run = decodeRun(game.line, subject);
      const { finding, atMs } = play(subject, run);
      assert.deepEqual([finding, atMs], [undefined, 2_000]);
      const linked = new Session(game.display, run);
      assert.deepEqual(linked.frame.nodes, game.frame.nodes);
    });
  });
}

test("a delayed message is shown until it arrives", async () => {
  const game = await session("raft");
  game.seek(1_000);
  game.act({ type: "clog", node: game.display.target(game.frame)!, ms: 300 });
  game.seek(1_300);
  assert.ok(game.frame.travelling.some(({ flight }) => flight.sentMs < 1_200));
  game.seek(1_301);
  assert.ok(game.frame.travelling.every(({ flight }) => flight.sentMs > 1_200));
});

test("an action in the past drops the later ones", async () => {
  const game = await session("raft");
  game.seek(500);
  game.act({ type: "crash", node: "n1" });
  game.seek(900);
  game.act({ type: "start", node: "n1" });
  game.seek(600);
  game.act({ type: "pause", node: "n2" });
  assert.match(game.line, /until=601,do=501\.crash\.n1~601\.pause\.n2$/);
  assert.equal(game.furthestMs, 601);
});

test("the simulation continues, unless an action is in the past", async () => {
  const game = await session("raft");
  const { recording } = game;
  game.seek(5_000.5);
  game.act({ type: "crash", node: "n1" });
  game.step();
  game.act({ type: "start", node: "n1" });
  assert.equal(game.recording, recording);
  game.seek(5_000);
  game.act({ type: "crash", node: "n2" });
  assert.notEqual(game.recording, recording);
});

test("a run that is played for hours ends, without a violation", async () => {
  const game = await session("raft");
  game.seek(36_000_000);
  assert.deepEqual([game.nowMs, game.frame.finding], [600_000, undefined]);
});

test("a moment does not contain what happens later", async () => {
  const game = await session("raft");
  game.seek(500);
  game.operate(game.display.operations[0]!, game.display.target(game.frame)!);
  const isServed = (): boolean => game.frame.operations[0]!.response?.isServed ?? false;
  assert.equal(isServed(), false);
  game.seek(700);
  assert.equal(isServed(), true);
  game.seek(502);
  assert.equal(isServed(), false);
});

test("a link is shown as cut exactly if its messages are lost", async () => {
  const game = await session("raft");
  game.seek(400);
  game.act({ type: "partition", way: "in", side: ["n1"] }, { type: "sever", from: "n2", to: "n3" });
  const { frame } = game;
  assert.deepEqual([frame.isCut("n2", "n1"), frame.isCut("n1", "n2")], [true, false]);
  assert.deepEqual([frame.isCut("n2", "n3"), frame.isCut("n3", "n2")], [true, false]);
  game.seek(800);
  for (const { from, to, arrivesMs } of game.frame.flights(402)) {
    assert.equal(arrivesMs === undefined, game.frame.isCut(from, to), `${from} to ${to}`);
  }
});

/** Plays until the headline satisfies `holds`. Fails after a minute of virtual time. */
function playUntil(game: Session, holds: (text: string) => boolean): void {
  while (!holds(game.display.headline(game.frame).text)) {
    assert.ok(game.nowMs < 60_000, game.display.headline(game.frame).text);
    game.seek(game.nowMs + 200);
  }
}

test("replicas accept edits while they are apart, and converge", async () => {
  const game = await session("crdt");
  const [add, , visit] = game.display.operations;
  game.seek(300);
  game.operate(add!, "n2");
  playUntil(game, (text) => text === "All replicas have the same value");
  game.act({ type: "partition", way: "both", side: ["n1"] });
  game.operate(visit!, "n1");
  game.operate(visit!, "n2");
  game.seek(game.nowMs + 1_000);
  assert.equal(game.goalsReached, 2);
  game.act({ type: "heal" });
  playUntil(game, (text) => text === "All replicas have the same value");
  for (const { view } of game.frame.nodes) {
    assert.match(game.display.stateText(view), /, 2 visits$/);
  }
  assert.equal(game.goalsReached, 3);
});

/** Checks that a reader who follows the tasks' instructions reaches all goals in order. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";

import { newRun, Session } from "../../play/session.ts";
import { loadDisplay } from "../catalogue.ts";

/** What the reader does to reach a goal, and the most virtual time that reaching it may take. */
type Task = readonly [act: (session: Session) => void, ms: number];

const leader = ({ display, frame }: Session): NodeId => display.target(frame)!;
const wait = (): void => {};
const write = (session: Session): void => session.operate(session.display.operations[0]!, leader(session));

const TASKS: Record<string, readonly Task[]> = {
  paxos: [
    [wait, 1500],
    [write, 200],
    [(session) => session.perform(session.display.buttons!(session.frame, undefined)[0]!), 1500],
    [write, 200],
  ],
  zab: [
    [wait, 1500],
    [write, 200],
    [
      (session) => {
        session.act({ type: "partition", way: "both", side: [leader(session)] });
        write(session);
      },
      100,
    ],
    [wait, 2500],
    [(session) => session.act({ type: "heal" }), 1500],
  ],
  zookeeper: [
    [(session) => session.ask("n1", ["B", "lock"]), 500],
    [(session) => session.ask("n1", ["A", "pause"]), 4000],
    [(session) => session.ask("n1", ["A", "resume"]), 1000],
    [(session) => session.act({ type: "crash", node: "n2" }), 2500],
  ],
};

for (const [name, tasks] of Object.entries(TASKS)) {
  test(`${name}: each task leads to its goal`, async () => {
    const display = (await loadDisplay(name))!;
    assert.equal(tasks.length, display.goals.length);
    for (let seed = 1; seed <= Number(process.env["QUORATE_SEEDS"] ?? 3); seed++) {
      const session = new Session(display, newRun(display, seed));
      if (display.opening !== undefined) {
        display.opening(session);
        session.seek(1500);
      }
      for (const [i, [act, ms]] of tasks.entries()) {
        act(session);
        session.seek(session.nowMs + ms);
        assert.deepEqual([session.goalsReached, session.frame.finding], [i + 1, undefined], session.line);
      }
    }
  });
}

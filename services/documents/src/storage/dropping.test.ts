import assert from "node:assert/strict";
import { test } from "node:test";

import { FakeClock } from "@quorate/service/conformance";

import type { DocumentLog } from "../log/log.ts";
import type { Rooms } from "../rooms/rooms.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { Dropping } from "./dropping.ts";

const UNLOAD_MS = 1000;
const SWEEP_MS = UNLOAD_MS / 4;

/** Creates a leader with loaded documents. The fakes have only the parts that `Dropping` uses. */
function leaderWith(names: readonly string[], unloadMs = UNLOAD_MS) {
  const clock = new FakeClock();
  const loaded = new Map(names.map((name) => [name, { name }]));
  const [open, unsaved] = [new Set<string>(), new Set<string>()];
  const [dropped, reports]: [string[], unknown[]] = [[], []];
  /** Each function answers one drop command. */
  const answers: ((type: string) => void)[] = [];
  const execute = ({ name }: { name: string }, reply: (outcome: { type: string }) => void): void => {
    dropped.push(name);
    answers.push((type) => {
      if (type === "done") loaded.delete(name);
      reply({ type });
    });
  };
  const documents = { documents: loaded, mayDrop: (name: string) => !unsaved.has(name) } as unknown as DocumentStore;
  const rooms = { names: () => [...open], isOpen: (name: string) => open.has(name) } as unknown as Rooms;
  const options = { documents, clock, unloadMs, tell: (report: unknown) => void reports.push(report) };
  const dropping = new Dropping(options, { execute } as unknown as DocumentLog, rooms);
  dropping.lead(true);
  return { clock, dropping, open, unsaved, dropped, reports, answers };
}

test("a document that is open on the leader stays loaded, and is dropped once it has been closed for long enough", () => {
  const { clock, open, dropped, reports } = leaderWith(["a"]);
  open.add("a");
  clock.pass(10 * UNLOAD_MS);
  assert.deepEqual(reports.at(-1), { type: "open", documents: ["a"] });
  open.clear();
  clock.pass(UNLOAD_MS - 1);
  assert.deepEqual(dropped, []);
  clock.pass(1);
  assert.deepEqual(dropped, ["a"]);
});

test("a document stays loaded while another node reports it, or while the application lacks some of its changes", () => {
  const { clock, dropping, unsaved, dropped } = leaderWith(["reported", "unsaved"]);
  unsaved.add("unsaved");
  for (let i = 0; i < 10; i++) {
    clock.pass(UNLOAD_MS / 2);
    dropping.onUse("reported");
  }
  assert.deepEqual(dropped, []);
});

test("a follower drops nothing, and a new leader first waits for the others' reports", () => {
  const { clock, dropping, dropped } = leaderWith(["a"]);
  clock.pass(SWEEP_MS);
  dropping.lead(false);
  clock.pass(10 * UNLOAD_MS);
  dropping.lead(true);
  clock.pass(UNLOAD_MS);
  assert.deepEqual(dropped, []);
  clock.pass(SWEEP_MS);
  assert.deepEqual(dropped, ["a"]);
});

test("documents are dropped one at a time, and one that is used meanwhile is spared", () => {
  const { clock, dropping, dropped, answers } = leaderWith(["a", "b", "c"]);
  clock.pass(2 * UNLOAD_MS);
  assert.deepEqual(dropped, ["c"]);
  dropping.onUse("b");
  answers.pop()!("done");
  assert.deepEqual(dropped, ["c", "a"]);
});

test("after a drop has failed, the others wait for the next sweep", () => {
  const { clock, dropped, answers } = leaderWith(["a", "b"]);
  clock.pass(2 * UNLOAD_MS);
  answers.pop()!("unavailable");
  assert.deepEqual(dropped, ["b"]);
  clock.pass(SWEEP_MS);
  assert.deepEqual(dropped, ["b", "b"]);
});

test("without a time limit, no document is ever dropped", () => {
  assert.equal(leaderWith(["a"], 0).clock.running, 0);
});

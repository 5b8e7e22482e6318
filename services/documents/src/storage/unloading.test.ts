import assert from "node:assert/strict";
import { test } from "node:test";

import { FakeClock } from "@quorate/service/conformance";

import type { DocumentLog } from "../log/log.ts";
import type { Rooms } from "../rooms/rooms.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { Unloading } from "./unloading.ts";

const UNLOAD_MS = 1000;
const SWEEP_MS = UNLOAD_MS / 4;

/** Creates a leader with loaded documents. The fakes have only the parts that `Unloading` uses. */
function leaderWith(names: readonly string[], unloadMs = UNLOAD_MS) {
  const clock = new FakeClock();
  const loaded = new Map(names.map((name) => [name, { name }]));
  const [open, unsaved] = [new Set<string>(), new Set<string>()];
  const [unloaded, reports]: [string[], unknown[]] = [[], []];
  /** Each function answers one unload command. */
  const answers: ((type: string) => void)[] = [];
  const execute = ({ name }: { name: string }, reply: (outcome: { type: string }) => void): void => {
    unloaded.push(name);
    answers.push((type) => {
      if (type === "done") loaded.delete(name);
      reply({ type });
    });
  };
  const documents = { documents: loaded, mayUnload: (name: string) => !unsaved.has(name) } as unknown as DocumentStore;
  const rooms = { names: () => [...open], isOpen: (name: string) => open.has(name) } as unknown as Rooms;
  const options = { documents, clock, unloadMs, tell: (report: unknown) => void reports.push(report) };
  const unloading = new Unloading(options, { execute } as unknown as DocumentLog, rooms);
  unloading.lead(true);
  return { clock, unloading, open, unsaved, unloaded, reports, answers };
}

test("a document that is open on the leader stays loaded, and is unloaded once it has been closed for long enough", () => {
  const { clock, open, unloaded, reports } = leaderWith(["a"]);
  open.add("a");
  clock.pass(10 * UNLOAD_MS);
  assert.deepEqual(reports.at(-1), { type: "open", documents: ["a"] });
  open.clear();
  clock.pass(UNLOAD_MS - 1);
  assert.deepEqual(unloaded, []);
  clock.pass(1);
  assert.deepEqual(unloaded, ["a"]);
});

test("a document stays loaded while another node reports it, or while the application lacks some of its changes", () => {
  const { clock, unloading, unsaved, unloaded } = leaderWith(["reported", "unsaved"]);
  unsaved.add("unsaved");
  for (let i = 0; i < 10; i++) {
    clock.pass(UNLOAD_MS / 2);
    unloading.onUse("reported");
  }
  assert.deepEqual(unloaded, []);
});

test("a follower unloads nothing, and a new leader first waits for the others' reports", () => {
  const { clock, unloading, unloaded } = leaderWith(["a"]);
  clock.pass(SWEEP_MS);
  unloading.lead(false);
  clock.pass(10 * UNLOAD_MS);
  unloading.lead(true);
  clock.pass(UNLOAD_MS);
  assert.deepEqual(unloaded, []);
  clock.pass(SWEEP_MS);
  assert.deepEqual(unloaded, ["a"]);
});

test("documents are unloaded one at a time, and one that is used meanwhile is spared", () => {
  const { clock, unloading, unloaded, answers } = leaderWith(["a", "b", "c"]);
  clock.pass(2 * UNLOAD_MS);
  assert.deepEqual(unloaded, ["c"]);
  unloading.onUse("b");
  answers.pop()!("done");
  assert.deepEqual(unloaded, ["c", "a"]);
});

test("after an unload has failed, the others wait for the next sweep", () => {
  const { clock, unloaded, answers } = leaderWith(["a", "b"]);
  clock.pass(2 * UNLOAD_MS);
  answers.pop()!("unavailable");
  assert.deepEqual(unloaded, ["b"]);
  clock.pass(SWEEP_MS);
  assert.deepEqual(unloaded, ["b", "b"]);
});

test("without a time limit, no document is ever unloaded", () => {
  assert.equal(leaderWith(["a"], 0).clock.running, 0);
});

/** The search for deadlocks, on two databases that only answer its questions. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { DatabaseBranch, WaitReader } from "../participants/database-branch.ts";
import { collecting } from "../services.fixture.ts";
import { DeadlockDetector } from "./deadlocks.ts";

/** Stored samples of version 1, which other versions of Quorate write and detect for. */
const OWN_NOTE = "quorate ledger00b waits at ledger00a:1;";
const OTHER_NOTE = "quorate ledger00a waits at ledger00b:4;";

/**
 * Our run waits in session 1 of `a`, and is idle in session 3 of `b`. Another process's run blocks it with session 2 of
 * `a`, where it has left `otherNote`, and waits for it in session 4 of `b`. A further session queues behind that run,
 * which makes ours the victim.
 */
function deadlock(t: TestContext, otherNote: string) {
  const state = { notes: [] as readonly string[], errors: [] as unknown[], isWaiting: true };
  const readerOf = async (name: string): Promise<WaitReader> => ({
    async lockWaits() {
      if (name === "a")
        return {
          locks: [
            ["1", "2"],
            ["5", "2"],
          ],
          hidden: [],
        };
      return { locks: state.isWaiting ? [["4", "3"]] : [], hidden: [] };
    },
    async holdersOf(wanted) {
      const held = name === "a" ? [["2", otherNote] as const] : state.notes.map((note) => ["3", note] as const);
      return held.filter(([, note]) => wanted.includes(note));
    },
    mayBeWaiting: () => assert.fail(),
  });
  const deadlocks = new DeadlockDetector(
    { names: ["a", "b"], ledgerOf: (name) => `ledger00${name}`, readerOf },
    collecting([]),
  );
  // The casts are safe because the search uses nothing else of a branch.
  const slow = { participant: "a", session: async () => "1" } as DatabaseBranch;
  const idle = { participant: "b", note: async (notes) => (state.notes = notes) } as DatabaseBranch;
  t.after(deadlocks.watch({ slow: [slow], idle: [idle], interrupt: (error) => state.errors.push(error) }));
  return { state, detect: () => deadlocks["detect"]() };
}

test("a cycle fails its victim once two successive readings have shown it", async (t) => {
  const { state, detect } = deadlock(t, OTHER_NOTE);
  await detect();
  assert.deepEqual([state.notes, state.errors], [[OWN_NOTE], []]);
  await detect();
  assert.match(state.errors.join(), /waiting at a in a deadlock across databases/);
});

test("a cycle that only every second reading shows fails nobody", async (t) => {
  const { state, detect } = deadlock(t, OTHER_NOTE);
  for (const isWaiting of [true, false, true, false]) {
    state.isWaiting = isWaiting;
    await detect();
  }
  assert.deepEqual(state.errors, []);
});

test("a note of a later form is not taken for one of ours", async (t) => {
  const { state, detect } = deadlock(t, OTHER_NOTE.replace("quorate", "quorate2"));
  await detect();
  await detect();
  assert.deepEqual(state.errors, []);
});

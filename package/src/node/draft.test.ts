import assert from "node:assert/strict";
import { test } from "node:test";

import { Random, jsonCopy } from "@quorate/kernel";

import { Draft } from "./draft.ts";
import { applyChanges, type Change } from "./json.ts";

interface State {
  list: { n: number }[];
  byKey: Record<string, number[]>;
}

const EDITS: readonly ((state: State, n: number, key: string) => unknown)[] = [
  ({ list }, n) => list.push({ n }, { n: n + 1 }),
  ({ list }, n) => list.unshift({ n }),
  ({ list }) => list.shift(),
  ({ list }) => list.pop(),
  ({ list }, n) => list.splice(n % 5, n % 3, { n }),
  ({ list }, n) => (list.length = Math.min(list.length, n)),
  // oxlint-disable-next-line unicorn/no-array-sort -- the change in place is tested
  ({ list }) => void list.sort((a, b) => a.n - b.n),
  ({ list }, n) => list[n % 4] && list[n % 4]!.n++,
  (state, n) => (state.list = state.list.filter((each) => each.n !== n)),
  ({ byKey }, n, key) => (byKey[key] ??= []).push(n % 2),
  ({ byKey }, _n, key) => byKey[key]?.shift(),
  ({ byKey }, _n, key) => Reflect.deleteProperty(byKey, key),
  ({ byKey }, _n, key) => [key in byKey, Object.entries(byKey)],
];

test("drafts of drafts behave like plain values, and their changes lead to the same value", () => {
  const random = new Random(1);
  const plain: State = { list: [], byKey: {} };
  const stored = structuredClone(plain);
  for (let round = 0; round < 1000; round++) {
    const before = JSON.stringify(stored);
    const batch = new Draft(stored).view;
    const log = [1, 2, 4].map((edits) => {
      const draft = new Draft(batch);
      for (let i = 0; i < edits; i++) {
        const [edit, n] = [EDITS[random.below(EDITS.length)]!, random.below(20)];
        const key = ["b", "length", "7", "3"][random.below(4)]!;
        assert.deepEqual(jsonCopy(edit(draft.view, n, key), []), edit(plain, n, key));
      }
      const changes = draft.changes();
      applyChanges(batch, changes);
      return JSON.stringify(changes);
    });
    assert.equal(JSON.stringify(stored), before);
    for (const changes of log) applyChanges(stored, JSON.parse(changes) as Change[]);
    assert.equal(JSON.stringify(stored), JSON.stringify(plain));
  }
});

test("elements that only move are not written again", () => {
  const draft = new Draft([{ n: 1 }, { n: 2 }, { n: 3 }]);
  draft.view.shift();
  assert.deepEqual(draft.changes(), [["splice", [], 0, 1, []]]);
});

test("__proto__ is a key like others", () => {
  const stored: Record<string, number[]> = {};
  for (const n of [1, 2]) {
    const draft = new Draft(stored);
    (draft.view["__proto__"] ??= []).push(n);
    applyChanges(stored, draft.changes());
  }
  assert.equal(JSON.stringify(stored), '{"__proto__":[1,2]}');
});

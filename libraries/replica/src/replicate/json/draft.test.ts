import assert from "node:assert/strict";
import { test } from "node:test";

import { jsonCopy, MalformedInput, Random } from "@quorate/kernel";

import { createDraft } from "./draft.ts";
import { applyEdits, type Edit } from "./edits.ts";
import { JsonSink, JsonSource } from "./snapshot.ts";
import { type Container, fromJson, toJson } from "./stored.ts";

interface State {
  list: { n: number }[];
  byKey: Record<string, number[]>;
}

const itemsUpTo = (length: number) => Array.from({ length }, (_, n) => ({ n }));
const stored = (json: object) => fromJson(structuredClone(json)) as Container;

const STEPS: readonly ((state: State, n: number, key: string) => unknown)[] = [
  ({ list }, n) => list.push({ n }, { n: n + 1 }),
  ({ list }, n) => list.unshift({ n }),
  ({ list }) => list.shift(),
  ({ list }) => list.pop(),
  ({ list }, n) => list.splice(n % 5, n % 3, { n }),
  ({ list }, n) => list.splice(n - 50, n % 70, ...itemsUpTo(n % 90)),
  ({ list }, n) => list.splice(-1.5 * (n % 3)),
  ({ list }, n) => Array.prototype.splice.call(list, n, 1),
  ({ list }, n) => (list.length = Math.max(0, list.length - (n % 4))),
  // oxlint-disable-next-line unicorn/no-array-sort -- the change in place is tested
  ({ list }) => void list.sort((a, b) => a.n - b.n),
  ({ list }, n) => list[n] && list[n].n++,
  ({ list }, n) => list[n] && (list[n] = { n }),
  ({ list }) => list.length > 0 && list[list.push(list.shift()!) - 1]!.n++,
  (state, n) => (state.list = state.list.filter((each) => each.n !== n)).length,
  ({ list }, n) => [
    list.findIndex((each) => each.n === n),
    list.some((each) => each.n > n),
    list.every((each) => each.n < n),
  ],
  ({ list }, n) => (list.find((each, at, all) => each.n > n && all[at] === each) ?? { n }).n++,
  ({ list }, n) => list.map((each, at) => (at % 97 === n % 97 ? each.n++ : each)),
  // oxlint-disable-next-line unicorn/no-array-for-each -- the method is tested
  ({ list }, n) => list.forEach((each, at) => each.n === n && list.splice(at, 2)),
  ({ list }, n) => [...list].filter((each) => each.n === n).map((each) => [list.indexOf(each), each.n++]),
  ({ byKey }, n, key) => (byKey[key] ??= []).push(n % 2),
  ({ byKey }, _n, key) => byKey[key]?.shift(),
  ({ byKey }, _n, key) => Reflect.deleteProperty(byKey, key),
  ({ byKey }, _n, key) => [key in byKey, Object.entries(byKey)],
];

function snapshotOf(value: Container): Uint8Array[] {
  const source = new JsonSource(value);
  const pieces: Uint8Array[] = [];
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece);
  return pieces;
}

function restore(pieces: readonly Uint8Array[]): Container {
  const sink = new JsonSink();
  for (const piece of pieces) sink.write(piece);
  sink.finish();
  return sink.value!;
}

for (const size of [0, 1100]) {
  test(`drafts of about ${size} items behave like plain values, and their edits and snapshots lead to the same value`, () => {
    const random = new Random(size);
    const byKey = Object.fromEntries(itemsUpTo(size / 10).map(({ n }) => [`k${(n * 7) % 110}`, [n]]));
    const plain: State = { list: itemsUpTo(size), byKey };
    let state = stored(plain);
    for (let round = 0; round < (size === 0 ? 600 : 100); round++) {
      const [before, expected] = [state, JSON.stringify(plain)];
      const draft = createDraft(state);
      for (let steps = 1 + random.below(6); steps > 0; steps--) {
        const [step, n] = [STEPS[random.below(STEPS.length)]!, random.below(size + 20)];
        const key = ["length", `${n % 30}`, `k${n % 200}`, `k${random.below(60)}`][random.below(4)]!;
        assert.deepEqual(jsonCopy(step(draft.view as State, n, key), []), step(plain, n, key));
      }
      state = applyEdits(state, JSON.parse(JSON.stringify(draft.edits())) as Edit[]);
      if (round % 10 === 0) state = restore(snapshotOf(state));
      assert.equal(JSON.stringify(toJson(state)), JSON.stringify(plain));
      assert.equal(JSON.stringify(toJson(before)), expected, "the old version has not changed");
    }
  });
}

/** Counts the objects in `value` that are not yet in `known`, and adds them to it. */
function countNew(value: unknown, known: Set<unknown>): number {
  if (typeof value !== "object" || value === null || known.has(value)) return 0;
  known.add(value);
  return Object.values(value).reduce<number>((sum, item) => sum + countNew(item, known), 2);
}

test("the edits of a command, and what they copy, do not grow with the container", () => {
  const list = itemsUpTo(10_000);
  const state = stored({ list, byKey: Object.fromEntries(list.map(({ n }) => [`k${n}`, [n]])) });
  const known = new Set<unknown>();
  countNew(state, known);
  const commands: readonly ((state: State) => unknown)[] = [
    (s) => s.list.push(s.list.shift()!),
    (s) => s.list.unshift(s.list.pop()!),
    (s) => s.list.splice(5000, 1, { n: 1 }, { n: 2 }),
    (s) => [(s.list[0] = { n: 1 }), (s.list[9999] = { n: 1 })],
    (s) => (s.list.length = 10),
    (s) => [(s.byKey["new"] = []), delete s.byKey["k7"], s.byKey["k5000"]!.push(1)],
  ];
  for (const command of commands) {
    const draft = createDraft(state);
    command(draft.view as State);
    assert.ok(JSON.stringify(draft.edits()).length < 120, String(command));
    assert.ok(countNew(applyEdits(state, draft.edits()), known) < 60, String(command));
  }
});

test("a snapshot has small pieces and rows, whatever the shape of the state", () => {
  const text = "é".repeat(500);
  const wide = Object.fromEntries(itemsUpTo(1000).map(({ n }) => [`k${999 - n}`, text]));
  const deep = itemsUpTo(12).map(() => itemsUpTo(12).map(() => itemsUpTo(12).map(() => text)));
  const json = { wide, deep, lists: [itemsUpTo(20_000), []], long: text.repeat(200) };
  const pieces = snapshotOf(stored(json));
  assert.ok(pieces.every(({ length }) => length <= 65_536));
  const rows = Buffer.concat(pieces).toString().split("\n");
  assert.equal(rows.filter(({ length }) => length > 65_536).length, 1, "only the long text");
  assert.equal(JSON.stringify(toJson(restore(pieces))), JSON.stringify(json));
  assert.throws(() => restore(pieces.slice(0, -1)), MalformedInput);
  assert.throws(() => restore([Buffer.from('{"root":{}}\n')]), MalformedInput);
});

test("__proto__ is a key like others", () => {
  let state = stored({});
  for (const n of [1, 2]) {
    const draft = createDraft(state);
    ((draft.view as State["byKey"])["__proto__"] ??= []).push(n);
    state = restore(snapshotOf(applyEdits(state, draft.edits())));
  }
  assert.equal(JSON.stringify(toJson(state)), '{"__proto__":[1,2]}');
});

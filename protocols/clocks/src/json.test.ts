import assert from "node:assert/strict";
import { test } from "node:test";

import { ClockError } from "./errors.ts";
import { DottedSet } from "./dotted-set.ts";
import { dottedSetFromJSON, hybridFromJSON, lamportFromJSON } from "./json.ts";
import { VersionVector } from "./version-vector.ts";

function through(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}

function text(json: unknown): string {
  if (typeof json !== "string") throw new ClockError("malformed", "no text");
  return json;
}

const lamport = { time: 3, actor: "a" };
const hybrid = { ms: 1, count: 2, actor: "a" };
const set = new DottedSet<string>().write(VersionVector.empty, "r", "x").write(VersionVector.empty, "s", "y");

test("clocks are decoded to themselves from JSON", () => {
  assert.deepEqual(lamportFromJSON(through(lamport)), lamport);
  assert.deepEqual(hybridFromJSON(through(hybrid)), hybrid);
  assert.deepEqual(dottedSetFromJSON(through(set), text), set);
});

test("invalid JSON is rejected", () => {
  const [first] = set.entries;
  const wrong: readonly (() => unknown)[] = [
    () => lamportFromJSON({ ...lamport, time: -1 }),
    () => lamportFromJSON({ ...lamport, actor: "" }),
    () => lamportFromJSON(null),
    () => hybridFromJSON({ ...hybrid, count: 65_536 }),
    () => dottedSetFromJSON({ entries: [{ ...first, values: ["x", "y"] }] }, text),
    () => dottedSetFromJSON({ entries: [first, first] }, text),
    () => dottedSetFromJSON({ entries: [{ ...first, values: [1] }] }, text),
    () => dottedSetFromJSON([], text),
  ];
  for (const read of wrong) assert.throws(read, ClockError);
});

/** Scenarios with a single node. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";

import { configurationCodec, type Entry } from "../../log/entry.ts";
import { initialConfiguration } from "../../membership/changes.ts";
import { b1, Harness, value } from "./harness.fixture.ts";

function electorate(...voters: readonly string[]): Entry {
  const data = encode(configurationCodec, initialConfiguration({ voters }));
  return { term: 1, kind: "configuration", data };
}

test("no value reaches the disk before the ballot in which it was accepted", () => {
  const harness = new Harness();
  harness.accept(b1, 1, 0, "x");
  const accepted = { type: "accepted", ballot: b1, index: 1, entries: [value("x")], commit: 0 };
  // The promise is persisted first, so a crash leaves only the promise or both records.
  assert.deepEqual(harness.records, [{ type: "promised", ballot: b1 }, accepted]);
  const [first] = harness.records;
  assert.ok(first !== undefined);
  assert.deepEqual(new Harness({}, undefined, [first]).held, []);
});

test("a snapshot contains the index of its configuration, even if that slot is compacted", () => {
  const harness = new Harness({}, undefined, [
    { type: "accepted", ballot: b1, index: 1, entries: [electorate("a", "b"), value("x"), value("y")], commit: 3 },
  ]);
  const meta = harness.paxos.snapshotMeta(3);
  assert.deepEqual([meta.index, meta.configurationIndex], [3, 1]);
  harness.paxos.compact(meta, 1, Infinity);
  assert.equal(harness.paxos.snapshotMeta(3).configurationIndex, 1, "the slot itself is gone");
  const again = new Harness({}, undefined, harness.paxos.image(meta));
  assert.equal(again.paxos.configurationIndex, 1);
  assert.deepEqual(again.paxos.configuration.voters, ["a", "b"]);
});

test("after a restart, the last chosen configuration is in force", () => {
  const harness = new Harness({}, undefined, [
    { type: "accepted", ballot: b1, index: 1, entries: [electorate("a", "b")], commit: 1 },
    { type: "accepted", ballot: b1, index: 2, entries: [electorate("a")], commit: 2 },
    { type: "accepted", ballot: b1, index: 3, entries: [electorate("c")], commit: 2 },
  ]);
  assert.deepEqual([harness.paxos.configurationIndex, harness.paxos.configuration.voters], [2, ["a"]]);
});

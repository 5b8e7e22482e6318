import assert from "node:assert/strict";
import { test } from "node:test";

import type { Entry, SnapshotMeta } from "../log/entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { RecoveredTail } from "./recovered-tail.ts";

function command(byte: number, term = 1): Entry {
  return { term, kind: "command", data: Uint8Array.of(byte) };
}

function snapshot(index: number, term: number): SnapshotMeta {
  const configuration = initialConfiguration({ voters: ["a"] });
  return { index, term, configuration, configurationIndex: 0, sealed: false };
}

const ENTRIES = [command(1), command(2), command(3)];

test("recovered entries that are committed, in whichever term, are not reported", () => {
  const tail = new RecoveredTail(5, ENTRIES);
  assert.equal(tail.onCommitted(5, [command(1)]), undefined);
  assert.equal(tail.onCommitted(6, [command(2, 7), command(3, 7), command(9, 7)]), undefined);
  assert.equal(tail.onInstalled(snapshot(20, 8)), undefined);
});

test("all recovered entries from the first replaced one on are reported, once", () => {
  const tail = new RecoveredTail(5, ENTRIES);
  const dropped = { type: "dropped", index: 6, entries: ENTRIES.slice(1), isCertain: true };
  assert.deepEqual(tail.onCommitted(5, [command(1), command(8, 2)]), dropped);
  assert.equal(tail.onCommitted(7, [command(9, 2)]), undefined);
});

test("recovered entries that a snapshot covers are reported as dropped, unless it ends in their term", () => {
  assert.equal(new RecoveredTail(5, ENTRIES).onInstalled(snapshot(20, 1)), undefined);
  const dropped = { type: "dropped", index: 5, entries: ENTRIES, isCertain: false };
  assert.deepEqual(new RecoveredTail(5, ENTRIES).onInstalled(snapshot(20, 2)), dropped);
});

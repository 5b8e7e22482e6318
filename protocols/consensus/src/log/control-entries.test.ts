import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";

import { type Configuration, configurationCodec, type Entry } from "./entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { ControlEntries } from "./control-entries.ts";

function made(configuration: Configuration): Entry {
  return { term: 1, kind: "configuration", data: encode(configurationCodec, configuration) };
}

const one = initialConfiguration({ voters: ["a"] });
const two = initialConfiguration({ voters: ["a", "b"] });
const three = initialConfiguration({ voters: ["a", "b", "c"] });

/**
 * Returns a history in which configuration `one` is in force from the start, `two` from index 5, and `three` from index
 * 9.
 */
function history(): ControlEntries {
  const control = new ControlEntries(one);
  assert.ok(!control.append(4, { term: 1, kind: "noop", data: new Uint8Array(0) }));
  assert.ok(control.append(5, made(two)));
  assert.ok(control.append(9, made(three)));
  return control;
}

test("a configuration is in force from its entry on", () => {
  const control = history();
  assert.deepEqual(control.last, { index: 9, configuration: three });
  assert.deepEqual(control.at(8), { index: 5, configuration: two });
  assert.deepEqual(control.at(4), { index: 0, configuration: one });
  assert.deepEqual(control.before(9), two);
  assert.equal(control.before(0), undefined);
});

test("truncation reverts only the configurations that it covers", () => {
  const control = history();
  assert.ok(!control.truncateFrom(10));
  assert.ok(control.truncateFrom(9));
  assert.deepEqual(control.last.configuration, two);
  assert.ok(control.truncateFrom(3));
  assert.deepEqual(control.last.configuration, one);
});

test("compaction keeps the configuration that a truncation would restore (scenario truncated-configuration-after-compaction)", () => {
  const control = history();
  control.compact(7);
  control.truncateFrom(8);
  assert.deepEqual(control.last, { index: 5, configuration: two });
  assert.throws(() => control.at(4), /is known/);
});

test("a snapshot replaces the configurations that it covers, and uncommitted ones (scenario configuration-under-a-snapshot)", () => {
  const kept = history();
  const meta = { index: 7, term: 1, configuration: two, configurationIndex: 5, sealed: false };
  kept.restore(meta, true);
  assert.deepEqual(kept.last, { index: 9, configuration: three });
  const gone = history();
  gone.restore(meta, false);
  assert.deepEqual(gone.last, { index: 5, configuration: two });
});

test("a seal can be truncated until a snapshot covers it", () => {
  const control = history();
  const seal = { term: 1, kind: "seal", data: new Uint8Array(0) } as const;
  control.append(10, seal);
  control.append(11, seal);
  assert.equal(control.sealIndex, 10);
  control.truncateFrom(10);
  assert.equal(control.sealIndex, 0);
  const meta = { index: 12, term: 1, configuration: two, configurationIndex: 5, sealed: true };
  control.restore(meta, false);
  control.truncateFrom(13);
  assert.equal(control.sealIndex, 12);
});

test("a repaired configuration is inserted in order", () => {
  const control = new ControlEntries(one);
  control.append(9, made(three));
  assert.ok(control.insert(5, made(two)));
  assert.deepEqual(control.last, { index: 9, configuration: three });
  assert.deepEqual(control.at(6), { index: 5, configuration: two });
});

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { InvariantViolation } from "@quorate/kernel";

import { Log } from "../log/log.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { entriesOf } from "./harness.fixture.ts";
import { compareZxids, continues, indexAtOrBelow, indexIn, isCounterFull, zxidIn, zxidOf } from "./zxid.ts";

const COUNTERS = 2 ** 32;
const index = fc.maxSafeNat();
const epoch = fc.integer({ min: 0, max: COUNTERS - 1 });

/** A history that begins after index `base`. */
function history(base: number, words: string): Log {
  const log = new Log(initialConfiguration({ voters: [] }));
  log.reset(base, base === 0 ? 0 : 1);
  for (const entry of entriesOf(words)) log.append(entry);
  return log;
}

test("zxids are ordered like terms and indices, until the counter wraps", async () => {
  const at = fc.integer({ min: 0, max: COUNTERS - 1 });
  await fc.assert(
    fc.property(fc.nat(2 ** 20), epoch, epoch, at, at, (lap, e, f, i, j) => {
      const order = compareZxids(zxidOf(e, lap * COUNTERS + i), zxidOf(f, lap * COUNTERS + j));
      assert.equal(Math.sign(order), Math.sign(e - f) || Math.sign(i - j));
    }),
  );
});

test("a zxid's counter is converted to its index, given any index less than 2³² above it", async () => {
  await fc.assert(
    fc.property(index, fc.integer({ min: 0, max: COUNTERS - 1 }), (i, above) => {
      fc.pre(i + above <= Number.MAX_SAFE_INTEGER);
      assert.equal(indexAtOrBelow(i + above, zxidOf(1, i).counter), i);
    }),
  );
});

test("a zxid is found in a history that holds its entry", () => {
  const log = history(COUNTERS - 2, "x@1 y@2 z@2");
  for (const i of [COUNTERS - 2, COUNTERS - 1, COUNTERS, COUNTERS + 1]) assert.equal(indexIn(log, zxidIn(log, i)), i);
  assert.equal(indexIn(log, zxidOf(1, COUNTERS)), undefined, "another epoch");
  assert.equal(indexIn(log, zxidOf(2, COUNTERS + 2)), undefined, "not there yet");
  assert.equal(indexIn(log, zxidOf(1, COUNTERS - 3)), undefined, "compacted away");
  assert.equal(indexIn(history(0, ""), zxidOf(0, 7)), undefined, "before everything");
});

test("a history continues without gaps, with epochs that never fall, and with a new epoch after a full counter", () => {
  const log = history(COUNTERS - 2, "x@2");
  assert.ok(isCounterFull(log.lastIndex));
  assert.ok(continues(log, zxidOf(3, COUNTERS), entriesOf("y@3 z@4")));
  assert.ok(!continues(log, zxidOf(2, COUNTERS), entriesOf("y@2")), "the counter is full");
  assert.ok(!continues(log, zxidOf(3, COUNTERS + 1), entriesOf("y@3")), "one is left out");
  assert.ok(!continues(log, zxidOf(1, COUNTERS), entriesOf("y@1")), "the epoch is over");
  assert.ok(!continues(log, zxidOf(3, COUNTERS), entriesOf("y@3 z@2")), "the epoch falls");
  assert.ok(!continues(log, zxidOf(3, COUNTERS), entriesOf("y@4")), "it is not of that epoch");
  assert.ok(!continues(log, zxidOf(3, COUNTERS), []), "there is none");
});

test("an epoch has 32 bits", () => {
  assert.throws(() => zxidOf(COUNTERS, 1), InvariantViolation);
});

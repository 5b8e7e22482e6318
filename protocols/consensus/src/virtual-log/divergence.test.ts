import assert from "node:assert/strict";
import { test } from "node:test";

import { MalformedInput } from "@quorate/kernel";

import { virtualLog } from "../engines.ts";
import { Divergence } from "../log/divergence.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { entriesOf } from "../raft/harness.fixture.ts";
import { RecordingContext } from "../recording-context.fixture.ts";
import type { VirtualLogVocabulary } from "./messages.ts";

test("a log has diverged if its leader contradicts a committed entry, but not after another malformed message", () => {
  const log = virtualLog("raft", { voters: ["a", "b", "c"] }, {});
  const ctx = new RecordingContext<VirtualLogVocabulary>();
  const append = (...terms: readonly number[]): void => {
    const message = { type: "append", term: 2, prevIndex: 0, prevTerm: 0, commit: 1, entries: entriesOf(...terms) };
    log.onMessage(ctx, "b", { type: "inner", generation: log.generation, message });
  };
  log.onStart(ctx);
  append(1);
  assert.throws(() => append(1, 2, 1), MalformedInput);
  assert.equal(log.hasDiverged, false);
  assert.throws(() => append(2), Divergence);
  assert.equal(log.hasDiverged, true);
});

for (const number of [1, 2]) {
  test(`a deposed leader's entries do not count as divergence after a snapshot of generation ${number}`, () => {
    const voters = ["a", "b", "c"];
    const log = virtualLog("raft", { voters }, {});
    const ctx = new RecordingContext<VirtualLogVocabulary>();
    log.onStart(ctx);
    const [configuration, generation] = [initialConfiguration({ voters }), { number, engine: "raft" }];
    const meta = { index: 2, term: 2, configuration, configurationIndex: 0, sealed: false, generation };
    log.onRequest(ctx, 1, { type: "install", meta, senderTerm: 4 });
    const message = { type: "append", term: 3, prevIndex: 2, prevTerm: 3, commit: 1, entries: [] };
    log.onMessage(ctx, "b", { type: "inner", generation, message });
    assert.deepEqual([log.commitIndex, log.term, log.hasDiverged], [2, 4, false]);
  });
}

import assert from "node:assert/strict";
import { test } from "node:test";

import { MalformedInput } from "@quorate/kernel";

import { virtualLog } from "../engines.ts";
import { Divergence } from "../log/divergence.ts";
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

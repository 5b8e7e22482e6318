import assert from "node:assert/strict";
import { test } from "node:test";

import { Comparison } from "./comparison.ts";
import { tallyOf } from "./tally.ts";

function counts({ sessions, group }: Comparison) {
  return sessions.map((session) => tallyOf(session, group));
}

test("each protocol loses its own leader, and elects another one", async () => {
  const comparison = await Comparison.open("logs,seed=3,until=1500");
  comparison.perform("ask");
  comparison.seek(1_700);
  const before = counts(comparison);
  assert.deepEqual(
    before.map(({ served }) => served),
    [1, 1, 1],
  );
  const leaders = comparison.sessions.map(({ display, frame }) => display.target(frame)!);
  comparison.perform("crash");
  comparison.seek(4_000);
  for (const [i, { interruptedMs, messages, writes }] of counts(comparison).entries()) {
    assert.ok(interruptedMs > before[i]!.interruptedMs);
    assert.ok(messages > before[i]!.messages && writes > before[i]!.writes);
    const { display, frame } = comparison.sessions[i]!;
    assert.equal(frame.node(leaders[i]!).view, undefined);
    assert.equal(display.headline(frame).tone, "good");
  }
});

test("the time without a leader is exact", async () => {
  const comparison = await Comparison.open("logs");
  assert.deepEqual(
    counts(comparison).map(({ interruptedMs }) => interruptedMs),
    [0, 0, 0],
  );
  comparison.seek(7.5);
  assert.deepEqual(
    counts(comparison).map(({ interruptedMs }) => interruptedMs),
    [7, 7, 7],
  );
  comparison.seek(1_000);
  const elected = comparison.sessions[0]!.frame.events.find(({ text }) => /is the leader/.test(text));
  assert.equal(counts(comparison)[0]!.interruptedMs, elected!.atMs);
});

test("only two-phase commit is blocked by the crash of its coordinator", async () => {
  const comparison = await Comparison.open("commit,seed=2,until=3000,do=10.ask~36.crash");
  const [twoPhase, threePhase] = counts(comparison).map(({ interruptedMs }) => interruptedMs);
  assert.ok(twoPhase! > 2_500 && threePhase! < 2_000, `${twoPhase} and ${threePhase} ms`);
});

test("a comparison's URL restores the same moment", async () => {
  const comparison = await Comparison.open("logs,seed=5,until=900");
  comparison.perform("isolate");
  comparison.seek(2_000);
  comparison.perform("repair");
  comparison.seek(2_300);
  const same = await Comparison.open(comparison.line);
  assert.equal(same.line, comparison.line);
  assert.deepEqual(counts(same), counts(comparison));
  for (const [i, { run }] of same.sessions.entries()) {
    assert.deepEqual(run, comparison.sessions[i]!.run);
  }
});

test("an invalid URL is an error", async () => {
  await assert.rejects(Comparison.open("logs,do=5.explode"), /there is no action explode/);
  await assert.rejects(Comparison.open("chess"), /names no group/);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { Contest } from "./contest.ts";
import { tallyOf } from "./tally.ts";

function counts({ sessions, group }: Contest) {
  return sessions.map((session) => tallyOf(session, group));
}

test("each protocol loses its own leader, and elects another one", async () => {
  const contest = await Contest.open("logs,seed=3,until=1500");
  contest.perform("ask");
  contest.seek(1_700);
  const before = counts(contest);
  assert.deepEqual(
    before.map(({ served }) => served),
    [1, 1, 1],
  );
  const leaders = contest.sessions.map(({ display, frame }) => display.target(frame)!);
  contest.perform("crash");
  contest.seek(4_000);
  for (const [i, { interruptedMs, messages, writes }] of counts(contest).entries()) {
    assert.ok(interruptedMs > before[i]!.interruptedMs);
    assert.ok(messages > before[i]!.messages && writes > before[i]!.writes);
    const { display, frame } = contest.sessions[i]!;
    assert.equal(frame.node(leaders[i]!).view, undefined);
    assert.equal(display.headline(frame).tone, "good");
  }
});

test("the time without a leader is exact", async () => {
  const contest = await Contest.open("logs");
  assert.deepEqual(
    counts(contest).map(({ interruptedMs }) => interruptedMs),
    [0, 0, 0],
  );
  contest.seek(7.5);
  assert.deepEqual(
    counts(contest).map(({ interruptedMs }) => interruptedMs),
    [7, 7, 7],
  );
  contest.seek(1_000);
  const elected = contest.sessions[0]!.frame.happenings.find(({ text }) => /is the leader/.test(text));
  assert.equal(counts(contest)[0]!.interruptedMs, elected!.atMs);
});

test("only two-phase commit is blocked by the crash of its coordinator", async () => {
  const contest = await Contest.open("commit,seed=2,until=3000,do=10.ask~36.crash");
  const [twoPhase, threePhase] = counts(contest).map(({ interruptedMs }) => interruptedMs);
  assert.ok(twoPhase! > 2_500 && threePhase! < 2_000, `${twoPhase} and ${threePhase} ms`);
});

test("the line of a contest gives the same moment", async () => {
  const contest = await Contest.open("logs,seed=5,until=900");
  contest.perform("isolate");
  contest.seek(2_000);
  contest.perform("repair");
  contest.seek(2_300);
  const same = await Contest.open(contest.line);
  assert.equal(same.line, contest.line);
  assert.deepEqual(counts(same), counts(contest));
  for (const [i, { run }] of same.sessions.entries()) {
    assert.deepEqual(run, contest.sessions[i]!.run);
  }
});

test("an invalid line is an error", async () => {
  await assert.rejects(Contest.open("logs,do=5.explode"), /there is no action explode/);
  await assert.rejects(Contest.open("chess"), /names no group/);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { maximum } from "../example/maximum-subject.ts";
import type { Subject } from "../subject.ts";
import { RunDigest } from "./digest.ts";
import { runOfSeed } from "./seeds.ts";
import { token } from "./intervention.ts";
import { Play, play, type Spectator } from "./play.ts";
import { decodeRun, LISTED, type Run, RunError } from "./run.ts";
import { SCENARIOS } from "./scenario.ts";
import { listed, shrink } from "./shrink.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 5);

const subject: Subject = maximum;

function runOf(seed: number, scenario: string, bug?: string): Run {
  return runOfSeed(subject, seed, { given: {}, scenario, ...(bug === undefined ? {} : { bug }) });
}

function digest(run: Run): string {
  const spectator = new RunDigest();
  play(subject, run, { spectator });
  return spectator.text;
}

for (const { name } of SCENARIOS.filter(({ isManual }) => isManual !== true)) {
  test(`a correct protocol passes ${name}, and repeated runs are identical`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const run = runOf(seed, name);
      const { finding, served } = play(subject, run, { freeze: true });
      assert.equal(finding, undefined);
      assert.ok(served > 0);
      assert.equal(digest(run), digest(run));
    }
  });

  test(`a recorded run of ${name} can be replayed step by step`, () => {
    for (let seed = 11; seed <= 10 + SEEDS; seed++) {
      const run = runOf(seed, name);
      const { decisions, steps, atMs } = play(subject, run, { record: true });
      const list = { ...run, scenario: LISTED, interventions: decisions, until: atMs };
      const again = play(subject, list);
      assert.equal(again.finding, undefined);
      assert.deepEqual([again.steps, again.atMs], [steps, atMs]);
      assert.equal(digest(list), digest(run));
    }
  });
}

test("a run of the `manual` scenario has only the listed operations, and ends at the given time", () => {
  const line = "maximum@1,nodes=3,seed=5,scenario=manual";
  const quiet = play(subject, decodeRun(line, subject));
  assert.deepEqual([quiet.asked, quiet.finding], [0, undefined]);
  const run = decodeRun(`${line},until=400,do=100.ask.n1.1~120.ask.n2.2`, subject);
  const { asked, served, atMs } = play(subject, run);
  assert.deepEqual([asked, served, atMs], [2, 2, 400]);
});

test("a run is the same if it is advanced bit by bit and its actions are added meanwhile", () => {
  const line = "maximum@1,nodes=3,seed=5,scenario=swarm,until=900";
  const run = decodeRun(`${line},do=101.ask.n1.900~402.crash.n2`, subject);
  const spectator = new RunDigest();
  const parts = new Play(subject, decodeRun(`${line},do=300.crash.n3`, subject), { spectator });
  for (let ms = 0; ms <= 900; ms += 50) {
    parts.advanceTo(ms);
    if (ms === 100) parts.revise(run.interventions);
  }
  assert.equal(spectator.text, digest(run));
});

// Known digests for a few seeds. They must be the same on every JavaScript engine. This test fails if a change to the
// simulator alters the run that a seed produces.
const GOLDEN: readonly (readonly [scenario: string, seed: number, digest: string])[] = [
  ["calm", 1, "7f37f5dc0715b0d2"],
  ["swarm", 2, "83fcd0cb8072d72e"],
  ["swarm", 3, "66442cd757e58718"],
  ["crash-unsynced", 4, "c76300d9aa1a0da0"],
];

test("runs have their recorded digests", () => {
  const now = GOLDEN.map(([scenario, seed]) => [scenario, seed, digest(runOf(seed, scenario))]);
  assert.deepEqual(now, GOLDEN);
});

/** The first seed with a run that violates the invariant. */
function failing(): Run {
  for (let seed = 1; seed <= 50; seed++) {
    const run = runOf(seed, "crash-unsynced", "answers-before-durable");
    if (play(subject, run).finding?.invariant === "M1") return run;
  }
  return assert.fail("the planted bug was not found");
}

test("a recorded failing run fails at the same step", () => {
  const run = failing();
  const { finding } = play(subject, run);
  assert.deepEqual(play(subject, listed(subject, run).run).finding, finding);
});

test("a failing run is shrunk to the fault that causes the failure", () => {
  const { run, finding, from, to } = shrink(subject, failing());
  assert.equal(finding.invariant, "M1");
  assert.ok(to < from);
  const actions = run.interventions.flatMap((each) =>
    each.type === "action" && each.action.type !== "ask" ? [each.action.type] : [],
  );
  assert.deepEqual(actions, ["crash", "start"]);
  assert.equal(play(subject, run).finding?.invariant, "M1");
  assert.equal(play(subject, { ...run, bug: undefined }).finding, undefined, "without the bug it holds");
});

test("a long run is shrunk to a short one within little time", () => {
  const { run, finding, from, to } = shrink(subject, runOf(3, "slow-disks", "answers-before-durable"));
  assert.ok(from > 3_000, `${from} decisions`);
  assert.ok(to <= 6, `still ${to} decisions`);
  assert.ok(finding.step <= 12, `still ${finding.step} steps`);
  assert.ok(finding.atMs <= 100, `still ${finding.atMs} ms`);
  assert.deepEqual(play(subject, run).finding, finding);
});

test("delays and idle times are shrunk to their minimum", () => {
  const text = "maximum@1,bug=answers-before-durable,until=900,do=write.n1.0.400~4.ask.n1.1~9.crash.n1~800.start.n1";
  const { run, finding } = shrink(subject, decodeRun(text, maximum));
  assert.match(
    run.interventions.map(token).join(" "),
    /^\d+\.ask\.n1\.1 write\.n1\.0\.\d \d+\.crash\.n1 \d+\.start\.n1$/,
  );
  assert.ok(finding.atMs <= 40, `fails at ${finding.atMs} ms`);
});

test("a run that exceeds its budget of steps is reported", () => {
  const { finding } = play(subject, runOf(1, "calm"), { budget: 100 });
  assert.equal(finding?.invariant, "livelock");
});

test("a run with an unknown scenario or node is rejected", () => {
  assert.throws(() => play(subject, runOf(1, "storm")), RunError);
  const action = { type: "crash", node: "n9" } as const;
  const interventions = [{ type: "action", at: 1, action }] as const;
  assert.throws(() => play(subject, { ...runOf(1, "calm"), interventions }), /no node n9/);
});

test("a run's listed interventions are added to its seed's random faults", () => {
  const action = { type: "crash", node: "n1" } as const;
  const run = { ...runOf(1, "calm"), interventions: [{ type: "action", at: 500, action }] as const };
  assert.notEqual(digest(run), digest(runOf(1, "calm")));
});

test("an intervention that changes a choice does not affect other random numbers", () => {
  const run = runOf(2, "calm");
  const { decisions } = play(subject, run, { record: true });
  const choice = { type: "choice", kind: "message", on: "n1.n2", nth: 3, value: -1 } as const;
  const changed = play(subject, { ...run, interventions: [choice] }, { record: true }).decisions;
  const isChoice = (each: (typeof decisions)[number]): boolean =>
    each.type === "choice" && each.kind === "message" && each.on === "n1.n2" && each.nth <= 4;
  const lost = changed.filter(isChoice);
  assert.deepEqual(
    lost.find((each) => each.type === "choice" && each.nth === 3),
    choice,
  );
  const others = (list: typeof decisions): typeof decisions =>
    list.filter((each) => isChoice(each) && each.type === "choice" && each.nth !== 3);
  assert.deepEqual(others(changed), others(decisions));
});

test("faults last as long as the run specifies, and its budget grows accordingly", () => {
  const run = runOf(1, "calm");
  const long = play(subject, { ...run, safetyMs: 120_000 });
  assert.equal(long.finding, undefined);
  assert.ok(long.atMs > 120_000, `over at ${long.atMs} ms`);
  assert.ok(long.steps > 5 * play(subject, run).steps);
});

test("operations after the faults have numbers that no client has used", () => {
  const action = { type: "ask", node: "n1", op: 2_000_000 } as const;
  const interventions = [{ type: "action", at: 500, action }] as const;
  const asked: number[] = [];
  let calm = false;
  const spectator: Spectator = {
    acted: ({ type }) => void (calm ||= type === "calm"),
    steps: (_node, kind, _from, payload) => {
      const { value } = (payload ?? {}) as { readonly value?: number }; // The number in a request to raise the value.
      if (calm && kind === "request" && value !== undefined) asked.push(value);
    },
  };
  for (let seed = 1; seed <= 5; seed++) {
    calm = false;
    play(subject, { ...runOf(seed, "calm"), interventions }, { spectator });
  }
  assert.ok(asked.length > 0, "the value grows after the faults");
  for (const op of asked) assert.ok(op > 2_000_000, `operation ${op}`);
});

test("a recording's size is limited, and the error suggests an earlier end for the run", () => {
  const run = runOf(1, "calm");
  assert.throws(
    () => play(subject, run, { record: true, recordedMost: 50 }),
    /more than 50 answers and actions to record, at \d+ ms; end the run earlier, with until=\d+/,
  );
  assert.throws(() => play(subject, run, { history: true, recordedMost: 50 }), /more than 50 operations/);
  assert.equal(play(subject, run, { recordedMost: 50 }).finding, undefined, "nothing is written");
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { type CommitVocabulary, TwoPhaseCommit } from "@quorate/commit";
import { Synod, type SynodConfig, type SynodVocabulary } from "@quorate/consensus/paxos";
import type { Context, NodeId } from "@quorate/kernel";
import { check, Path } from "@quorate/lab/checker";

import { MODELS } from "./catalogue.ts";
import { firstLeader, type LogParameters } from "./log.ts";
import { raftModel } from "./raft.ts";
import { synodModel } from "./synod.ts";
import { commitModel } from "./commit.ts";

test("two-phase commit keeps its invariants in every run of two participants and one crash", () => {
  const create = (): TwoPhaseCommit => new TwoPhaseCommit();
  const { coverage, violation, unreached } = check(
    commitModel({ participants: 1, crashes: 2, transactions: 1 }, create),
  );
  assert.deepEqual([coverage, violation, unreached], ["exhaustive", undefined, []]);
  const two = check(commitModel({ participants: 2, crashes: 0, transactions: 1 }, create));
  const full = check(commitModel({ participants: 2, crashes: 0, transactions: 1 }, create), { reduce: false });
  assert.deepEqual([two.coverage, two.violation], ["exhaustive", undefined]);
  assert.equal(two.represented, full.states, "the orbits contain exactly the states of the full search");
});

/** Planted bug: a participant that is in doubt decides the outcome on its own. */
class DecidesInDoubt extends TwoPhaseCommit {
  override onTimer(ctx: Context<CommitVocabulary>, timer: CommitVocabulary["Timer"]): void {
    const tx = timer.slice(timer.indexOf(":") + 1);
    const coordinator = this.inDoubt.get(tx);
    if (!timer.startsWith("doubt:") || coordinator === undefined) return super.onTimer(ctx, timer);
    this.onMessage(ctx, coordinator, { type: "decide", tx, outcome: "aborted" });
  }
}

/** Planted bug: the coordinator does not persist its decisions. */
class SkipsDecisionRecord extends TwoPhaseCommit {
  protected override write(ctx: Context<CommitVocabulary>, record: CommitVocabulary["Record"]): void {
    if (record.type !== "decided") super.write(ctx, record);
  }
}

for (const [name, create] of [
  ["a participant that decides alone while in doubt", () => new DecidesInDoubt()],
  ["a coordinator that does not persist its commits", () => new SkipsDecisionRecord()],
] as const) {
  test(`${name} is found, with a run that can be replayed`, () => {
    const model = commitModel({ participants: 2, crashes: 1, transactions: 1 }, create);
    const { violation } = check(model);
    assert.match(violation?.invariant ?? "nothing", /^commit-AC1: c\.1\.1 was (committed|aborted) at one node/);
    assert.equal(Path.along(model, violation!.trace).broken, violation!.invariant);
  });
}

const SMALL = { acceptors: 3, proposers: 2, attempts: 0, crashes: 0, inFlight: 3, slowDisk: false };

test("single-decree Paxos chooses one value in every run with two proposers", () => {
  const { violation, unreached } = check(synodModel(SMALL));
  assert.equal(violation, undefined);
  assert.deepEqual(unreached, []);
  const crash = check(synodModel({ ...SMALL, proposers: 1, crashes: 1, slowDisk: true, inFlight: 0 }));
  assert.deepEqual([crash.coverage, crash.violation, crash.unreached], ["exhaustive", undefined, []]);
});

/** Planted bug: proposes its own value although another was accepted before (breaks P2c). */
class IgnoresAcceptedValues extends Synod {
  override onMessage(ctx: Context<SynodVocabulary>, from: NodeId, message: SynodVocabulary["Message"]): void {
    const deaf = message.type === "promise" ? { ...message, accepted: undefined } : message;
    super.onMessage(ctx, from, deaf);
  }
}

test("a proposer that ignores accepted values is found", () => {
  const config = (acceptors: readonly NodeId[]): SynodConfig => ({ acceptors, retryMs: 100 });
  const model = synodModel(SMALL, (ids) => new IgnoresAcceptedValues(config(ids)));
  const { violation } = check(model);
  assert.match(violation?.invariant ?? "nothing", /B3/);
  assert.equal(Path.along(model, violation!.trace).broken, violation!.invariant);
});

const RAFT: LogParameters = {
  nodes: 3,
  elections: 1,
  heartbeats: 0,
  quorumChecks: 0,
  proposals: 0,
  crashes: 0,
  terms: 2,
  inFlight: 0,
  electionsOnly: true,
  slowDisk: true,
};

test("with symmetry reduction, the checker finds as many classes of Raft states as a full search", () => {
  const model = raftModel({ ...RAFT, elections: 2, slowDisk: false });
  const [reduced, full] = [check(model), check(model, { reduce: false })];
  assert.deepEqual([reduced.coverage, reduced.violation], ["exhaustive", undefined]);
  assert.equal(reduced.represented, full.states);
});

test("committed entries survive a crash in every run with a slow disk", () => {
  const model = raftModel({ ...RAFT, elections: 0, proposals: 1, crashes: 1, electionsOnly: false });
  const { coverage, violation } = check(model, { from: firstLeader(model) });
  assert.deepEqual([coverage, violation], ["exhaustive", undefined]);
});

test("models have unique names and run with their default settings", () => {
  const names = MODELS.map(({ protocol, model }) => `${protocol} ${model}`);
  assert.equal(new Set(names).size, names.length);
  for (const model of MODELS) {
    const { states, violation } = model.run(model.settings, { maxStates: 100 });
    assert.ok(states >= 100 || violation !== undefined, `${model.protocol} ${model.model}`);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Context, RequestId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { leaderDefaults } from "../leader/settings.ts";
import { initialConfiguration } from "../membership/changes.ts";
import type { RaftVocabulary } from "../raft/messages.ts";
import { Raft } from "../raft/raft.ts";
import { Checkpoints } from "./checkpoints.ts";
import { REPLICA_DEFAULTS } from "./config.ts";
import { Journal } from "./journal.ts";
import { Replica } from "./replica.ts";
import type { StateSource } from "./replicated-state.ts";
import type { ReplicaResponse, ReplicaVocabulary } from "./messages.ts";

/** Requests checkpoints until the queue is full. Returns the ids of the accepted requests. */
function fill(checkpoints: Checkpoints): readonly number[] {
  const asked: number[] = [];
  for (let id = 1; checkpoints.request(id); id++) {
    asked.push(id);
    assert.ok(id < 1_000_000, "some request is refused");
  }
  return asked;
}

test("a checkpoint answers all requests before it, each once", () => {
  const checkpoints = new Checkpoints();
  assert.equal(checkpoints.isDue(100), false);
  assert.deepEqual([checkpoints.request(1), checkpoints.request(2)], [true, true]);
  assert.equal(checkpoints.isDue(100), true);
  assert.deepEqual(checkpoints.begin(), [1, 2]);
  assert.deepEqual(checkpoints.begin(), []);
  assert.equal(checkpoints.isDue(100), false);
});

test("a limited number of requests can wait for a checkpoint", () => {
  const checkpoints = new Checkpoints();
  const asked = fill(checkpoints);
  assert.equal(checkpoints.waiting, asked.length);
  assert.deepEqual(checkpoints.begin(), asked);
  assert.equal(checkpoints.request(1), true, "there is room after they are answered");
});

test("a checkpoint is due when the log has grown to the size of the state, and to a minimum size", () => {
  const checkpoints = new Checkpoints();
  checkpoints.logged(99);
  assert.equal(checkpoints.isDue(100), false);
  checkpoints.logged(1);
  assert.equal(checkpoints.isDue(100), true);
  checkpoints.begin();
  assert.equal(checkpoints.isDue(100), false);
  checkpoints.force();
  assert.equal(checkpoints.isDue(100), true);
});

test("the log of a growing state may reach its size, up to four times the last checkpoint", () => {
  const checkpoints = new Checkpoints();
  checkpoints.logged(100);
  assert.equal(checkpoints.isDue(100, { sizeBytes: 1000 }), true, "the first is not delayed");
  checkpoints.begin();
  checkpoints.offered({ length: 1000 } as StateSource, { sizeBytes: 3000 });
  checkpoints.logged(999);
  assert.equal(checkpoints.isDue(100, { sizeBytes: 1 }), false);
  checkpoints.logged(1);
  assert.equal(checkpoints.isDue(100, { sizeBytes: 3000 }), true, "it has not grown");
  checkpoints.logged(2999);
  assert.equal(checkpoints.isDue(100, { sizeBytes: 6000 }), false);
  assert.equal(checkpoints.isDue(100, { sizeBytes: 5999 }), true);
  checkpoints.logged(1);
  assert.equal(checkpoints.isDue(100, { sizeBytes: 1 << 30 }), true);
});

const SINGLE = initialConfiguration({ voters: ["n1"] });
const TWO = initialConfiguration({ voters: ["n1"], learners: ["n2"] });

test("many small entries also make a checkpoint due", () => {
  const checkpoints = new Checkpoints();
  for (let i = 1; i < 100_000; i++) checkpoints.logged(1);
  assert.equal(checkpoints.isDue(1 << 30), false);
  checkpoints.logged(1);
  assert.equal(checkpoints.isDue(1 << 30), true);
  checkpoints.begin();
  assert.equal(checkpoints.isDue(1 << 30), false);
});

test("10,000 small entries stay in memory, and more if the state is large", () => {
  const checkpoints = new Checkpoints();
  const keptAfter = (entries: number): number | undefined => {
    for (let i = 0; i < entries; i++) checkpoints.logged(100);
    return checkpoints.shortenTo(TWO, REPLICA_DEFAULTS);
  };
  assert.deepEqual([keptAfter(9999), keptAfter(1), keptAfter(1)], [undefined, 1_000_000, undefined]);
  checkpoints.offered({ length: 20 << 20 } as StateSource);
  assert.equal(keptAfter(10_000), 5 << 20);
  checkpoints.offered({ length: 1 << 30 } as StateSource);
  assert.equal(keptAfter(10_000), REPLICA_DEFAULTS.keepBytes);
});

test("a group of one member drops its log from memory, and a larger group keeps a part for lagging members", () => {
  const checkpoints = new Checkpoints();
  checkpoints.logged(17 << 20);
  assert.equal(checkpoints.shortenTo(TWO, REPLICA_DEFAULTS), REPLICA_DEFAULTS.keepBytes);
  checkpoints.logged(2 << 20);
  assert.equal(checkpoints.shortenTo(TWO, REPLICA_DEFAULTS), undefined);
  assert.equal(checkpoints.shortenTo(SINGLE, REPLICA_DEFAULTS), 1);
});

type TestVocabulary = ReplicaVocabulary<RaftVocabulary, number>;

/** Handles each request many times in one step. */
class Overloaded extends Replica<RaftVocabulary, number> {
  override onRequest(ctx: Context<TestVocabulary>, id: RequestId, request: { readonly type: "checkpoint" }): void {
    for (let i = 0; i < CROWD; i++) super.onRequest(ctx, id + i, request);
  }
}

const CROWD = 5_000;

test("one checkpoint answers all waiting requests, and the others are rejected", () => {
  const answers: ReplicaResponse<number>[] = [];
  let checkpoints = 0;
  const simulation = new Simulation<TestVocabulary, Overloaded>({
    seed: 1,
    nodes: ["a"],
    create: () => new Overloaded(new Raft(leaderDefaults({ voters: ["a"] })), new Journal(), REPLICA_DEFAULTS),
    observer: {
      noted: (_node, note) => void (checkpoints += note.type === "checkpoint" ? 1 : 0),
      answered: (_node, _id, response) => void answers.push(response),
    },
  });
  simulation.runFor(2_000);
  simulation.request("a", { type: "checkpoint" });
  simulation.runFor(100);
  assert.equal(checkpoints, 1);
  const refused = answers.filter(({ type }) => type === "checkpointRefused");
  const made = answers.filter(({ type }) => type === "checkpointed");
  assert.equal(refused.length + made.length, CROWD);
  assert.deepEqual(refused[0], { type: "checkpointRefused", waiting: made.length });
});

test("a checkpoint is due if a short log takes longer to replay than the state takes to load", () => {
  const checkpoints = new Checkpoints();
  const machine = { sizeBytes: 1000, replayBytes: 5000 };
  checkpoints.offered({ length: 1000 } as StateSource, machine);
  checkpoints.logged(100);
  assert.equal(checkpoints.isDue(100, { ...machine, replayBytes: 5900 }), false);
  assert.equal(checkpoints.isDue(100, { ...machine, replayBytes: 6100 }), true);
  assert.equal(checkpoints.isDue(200, { ...machine, replayBytes: 6100 }), false);
});

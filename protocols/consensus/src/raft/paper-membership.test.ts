/** Changes of membership: one test for each sentence of the paper (§6) and the dissertation (§4). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";

import { type Configuration, configurationCodec, type Entry, type Term } from "../log/entry.ts";
import { initialConfiguration, type MembershipChange } from "../membership/changes.ts";
import { command, Harness, three } from "./harness.fixture.ts";

function change(harness: Harness, ...changes: readonly MembershipChange[]): number {
  return harness.ask({ type: "reconfigure", changes, basedOn: undefined });
}

function made(configuration: Configuration, term: Term): Entry {
  return { term, kind: "configuration", data: encode(configurationCodec, configuration) };
}

/** A leader of term 2 with a committed no-op at index 2. */
function leader(learners: readonly string[] = []): Harness {
  const harness = new Harness([1], { ...three, learners });
  harness.elect("b");
  harness.acknowledge("b", 2);
  for (const learner of learners) harness.acknowledge(learner, 2);
  harness.clear();
  return harness;
}

test("§6: a server uses the latest configuration in its log, committed or not (raft-R25)", () => {
  const harness = leader(["d"]);
  change(harness, { type: "promote", node: "d" });
  assert.deepEqual(harness.raft.configuration.voters, ["a", "b", "c", "d"]);
  harness.sync();
  harness.acknowledge("b", 3);
  assert.equal(harness.raft.commitIndex, 2, "two of four do not commit it");
  harness.acknowledge("d", 3);
  assert.equal(harness.raft.commitIndex, 3);
});

test("§6: a truncated configuration is no longer in force (raft-R25)", () => {
  const harness = new Harness([1]);
  const next = initialConfiguration({ voters: ["a", "b", "c", "d"] });
  const append = { type: "append", prevIndex: 1, prevTerm: 1, commit: 0 } as const;
  harness.receive("b", { ...append, term: 1, entries: [made(next, 1)] });
  assert.deepEqual(harness.raft.configuration.voters, next.voters);
  harness.receive("c", { ...append, term: 2, entries: [command("x", 2)] });
  assert.deepEqual(harness.raft.configuration.voters, three.voters);
});

test("dissertation §4.1: one change at a time (raft-R26)", () => {
  const harness = leader(["d"]);
  change(harness, { type: "promote", node: "d" });
  const second = change(harness, { type: "remove", node: "b" });
  assert.deepEqual(harness.answers.get(second), { type: "changeRefused", problem: "pending", node: undefined });
});

test("Ongaro 2015: no change before an entry of the leader's term is committed (raft-R27)", () => {
  const harness = new Harness([1]);
  harness.elect("b");
  const id = change(harness, { type: "remove", node: "c" });
  const answer = harness.answers.get(id);
  assert.ok(answer?.type === "changeRefused" && answer.problem === "notReady");
  harness.acknowledge("b", 2);
  change(harness, { type: "remove", node: "c" });
  assert.deepEqual(harness.raft.configuration.voters, ["a", "b"]);
});

test("§6: the leader leaves a joint configuration once both majorities have it (raft-R28)", () => {
  const harness = leader(["d", "e"]);
  const id = change(
    harness,
    { type: "promote", node: "d" },
    { type: "promote", node: "e" },
    { type: "remove", node: "b" },
  );
  assert.deepEqual(harness.raft.configuration.outgoing, ["a", "b", "c"]);
  harness.sync();
  harness.acknowledge("d", 3);
  harness.acknowledge("e", 3);
  assert.equal(harness.raft.commitIndex, 2, "the old majority is missing");
  harness.acknowledge("b", 3);
  assert.deepEqual(harness.raft.configuration.outgoing, []);
  assert.equal(harness.raft.lastIndex, 4);
  assert.equal(harness.answers.get(id), undefined, "the change is not over yet");
  harness.sync();
  harness.acknowledge("d", 4);
  harness.acknowledge("e", 4);
  assert.equal(harness.answers.get(id)?.type, "reconfigured");
});

test("§6: a leader that is removed does not count itself, and leaves (raft-R29)", () => {
  const harness = leader();
  change(harness, { type: "remove", node: "a" });
  harness.sync();
  assert.equal(harness.raft.commitIndex, 2);
  harness.acknowledge("b", 3);
  assert.equal(harness.raft.commitIndex, 2, "a and b are not two of {b c}");
  harness.acknowledge("c", 3);
  assert.equal(harness.raft.commitIndex, 3);
  assert.equal(harness.lastTo("b", "timeoutNow").lastIndex, 3);
  harness.fire("transfer");
  assert.equal(harness.raft.role, "learner", "and without a successor it steps down all the same");
});

test("dissertation §4.2.2: a server campaigns until its removal is committed (raft-R8)", () => {
  const harness = new Harness([1]);
  const append = { type: "append", prevIndex: 1, prevTerm: 1, term: 1 } as const;
  harness.receive("b", { ...append, commit: 1, entries: [made(initialConfiguration({ voters: ["b", "c"] }), 1)] });
  harness.fire("election");
  assert.equal(harness.raft.role, "candidate");
  harness.receive("b", { ...append, prevIndex: 2, commit: 2, entries: [] });
  harness.fire("election");
  assert.equal(harness.raft.role, "learner", "once it is committed it does not");
});

test("a member of priority 0 does not campaign, one of lower priority waits longer", () => {
  const traits = (priority: number) => [{ node: "a", address: "", priority }];
  const never = new Harness([1], { ...three, traits: traits(0) });
  never.fire("election");
  assert.equal(never.raft.role, "follower");
  const waits = (harness: Harness) => {
    harness.receive("b", { type: "heartbeat", term: 1, commit: 0, round: 1 });
    return harness.timers.get("election")![0];
  };
  const low = new Harness([1], { ...three, traits: [{ node: "b", address: "", priority: 2 }] });
  assert.ok(waits(low) > waits(new Harness([1])));
});

test("log-L8: after a seal, requests are rejected, also by a new leader that has appended its no-op", () => {
  const harness = leader();
  const id = harness.ask({ type: "seal", data: Uint8Array.of(7) });
  const late = harness.propose("x");
  const answer = harness.answers.get(late);
  assert.ok(answer?.type === "rejected" && answer.reason === "sealed" && answer.definite);
  harness.sync();
  harness.acknowledge("b", 3);
  assert.deepEqual(harness.answers.get(id), { type: "sealed", index: 3, term: 2 });
  assert.ok(harness.raft.snapshotMeta(3).sealed);
  assert.ok(!harness.raft.snapshotMeta(2).sealed);
});

/**
 * Which disk a rolled-back cluster resumes from, and when the others give their data up for it (admission-A10,
 * admission-A11).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { NO_ORIGIN } from "./founding.ts";
import { clusterAt, contactsOf, FOUNDERS, stateOf, reportOf, membershipsOf, TestNode } from "./harness.fixture.ts";
import type { AdmissionConfig, PersistentState, Report } from "./vocabulary.ts";

/**
 * Returns n1, which has lost nothing. It has seen the runs of n2 and n3 that began at 100 ms, and its log ends in
 * term 2.
 */
function reporter(config: Partial<AdmissionConfig> = {}, changes: Partial<PersistentState> = {}): TestNode {
  const lastSeen = ["n2", "n3"].map((diskId) => ({
    diskId,
    progress: { ...stateOf(diskId).disk, runCount: 9, startedMs: 100 },
  }));
  const node = new TestNode(stateOf("n1", { lastSeen, ...changes }), config);
  const groups = [{ group: 1, leader: "none", committed: undefined, end: { term: 2, index: 4 } }] as const;
  node.tell({ type: "host", groups, contacts: contactsOf(FOUNDERS) });
  return node;
}

/** Lets n1 hear that n2 and n3 were rolled back. Their logs are longer than its own, but end in an earlier term. */
function hearRolledBack(node: TestNode, changes: Partial<Report> = {}): void {
  const rolledBack = { isQuarantined: true, hasLeader: false, end: { term: 1, index: 9 }, ...changes };
  for (const name of ["n2", "n3"]) node.hear(reportOf(name, rolledBack));
}

function voteOf({ sent }: TestNode): string {
  return sent.map(({ message }) => message).findLast((message) => message.type === "report")!.approvedPlan;
}

test("the log with the latest term is the source, and nobody votes for it unasked", () => {
  const node = reporter();
  hearRolledBack(node);
  assert.deepEqual([node.status.resumeSource, voteOf(node)], ["n1", ""]);
});

test("a disk that has served since it was put back is the source, although another log is later", () => {
  for (const [leaderRunMs, resumeSource] of [
    [100, "n1"],
    [101, "n2"],
  ] as const) {
    const node = reporter({ resumesUnasked: true });
    hearRolledBack(node, { leaderRunMs });
    assert.equal(node.status.resumeSource, resumeSource);
  }
});

test("a disk records the run in which it has had a leader, also if the clock was set back", () => {
  const node = new TestNode(stateOf("n1", { disk: { ...stateOf("n1").disk, startedMs: 100 } }), { wallMs: 50 });
  assert.equal(node.state.leaderRunMs, 0);
  node.setLeader("other");
  assert.equal(node.state.leaderRunMs, 101);
});

test("a cluster that resumes a second time replaces both of its predecessors", () => {
  const cluster = { ...clusterAt(1), origin: { ...NO_ORIGIN, replaces: ["first"] } };
  const node = reporter({ resumesUnasked: true }, { cluster });
  hearRolledBack(node, { cluster });
  hearRolledBack(node, { cluster, approvedPlan: voteOf(node) });
  assert.deepEqual(node.state.cluster?.origin.replaces, [cluster.id, "first"]);
});

test("a member of a replaced cluster takes no part, but keeps its data until the successor has a leader", () => {
  const node = new TestNode(stateOf("n1"));
  node.hear(reportOf("n2", { accepts: "now-n1" }));
  assert.equal(node.peer("n2")?.isOpen, true);
  const cluster = { ...clusterAt(2), origin: { ...NO_ORIGIN, replaces: [clusterAt(1).id] } };
  node.hear(reportOf("n3", { cluster, hasLeader: false }));
  assert.deepEqual([node.status.stopReason, node.peer("n2")?.isOpen], [{ type: "clusterReplaced", peer: "n3" }, false]);
  node.hear(reportOf("n3", { cluster, hasLeader: true }));
  assert.deepEqual(node.status.stopReason, { type: "diskReplaced" });
});

test("a cluster can resume with an outdated disk, but not with one whose cluster was replaced", () => {
  const sources = (["outdated", "clusterReplaced"] as const).map((type) => {
    const node = reporter({}, { quarantine: { type, peer: "n2" } });
    hearRolledBack(node);
    return node.status.resumeSource;
  });
  assert.deepEqual(sources, ["n1", undefined]);
});

test("a member that was removed stays removed when the cluster resumes", () => {
  const node = reporter({ resumesUnasked: true }, { memberships: membershipsOf(FOUNDERS, 5, ["n4"]) });
  hearRolledBack(node);
  hearRolledBack(node, { approvedPlan: voteOf(node) });
  assert.deepEqual([node.status.stopReason?.type, node.state.memberships[0]!.initial.removed], ["resumes", ["n4"]]);
});

test("a disk whose log has diverged is quarantined, and keeps its data until the others have replaced it", () => {
  const node = new TestNode(stateOf("n1"));
  const groups = [{ group: 1, leader: "other", committed: undefined, hasDiverged: true }] as const;
  node.tell({ type: "host", groups, contacts: contactsOf(FOUNDERS) });
  const restarted = new TestNode(node.state);
  assert.deepEqual([restarted.status.stopReason, restarted.status.groups], [{ type: "outdated", peer: "n1" }, []]);
  restarted.hear(reportOf("n2", { memberships: membershipsOf(["n1#000001000000", "n2", "n3"], 5) }));
  assert.deepEqual(restarted.status.stopReason, { type: "diskReplaced" });
});

test("the latest log is the source if every disk has seen a fork", () => {
  const node = reporter({}, { leaderRunMs: 101 });
  const lastSeen = [{ diskId: "n1", progress: { ...stateOf("n1").disk, runCount: 9, startedMs: 100 } }];
  hearRolledBack(node, { leaderRunMs: 101, lastSeen, end: { term: 3, index: 1 } });
  assert.equal(node.status.resumeSource, "n2");
});

test("the peers' positions are stored soon after an election", () => {
  const node = new TestNode(stateOf("n1"));
  node.hear(reportOf("n2"));
  node.setLeader("other");
  node.receive("n2", { type: "position", run: "run-n2", position: 7 });
  assert.ok(node.timers.has("save"));
  node.fire("save");
  assert.equal(node.state.lastSeen[0]!.progress.position, 7);
});

/** Which disk a rolled-back cluster resumes from, and when the others give their data up for it (admission-A10, admission-A11). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { NO_ORIGIN } from "./founding.ts";
import { charterAt, contactsOf, FOUNDERS, pageOf, reportOf, rostersOf, TestNode } from "./harness.fixture.ts";
import type { AdmissionConfig, Page, Report } from "./vocabulary.ts";

/** Returns n1, which has lost nothing. It has seen the runs of n2 and n3 that began at 100 ms, and its log ends in term 2. */
function witness(config: Partial<AdmissionConfig> = {}, changes: Partial<Page> = {}): TestNode {
  const sightings = ["n2", "n3"].map((diskId) => ({
    diskId,
    state: { ...pageOf(diskId).disk, starts: 9, startedMs: 100 },
  }));
  const node = new TestNode(pageOf("n1", { sightings, ...changes }), config);
  const groups = [{ group: 1, leader: "none", committed: undefined, end: { term: 2, index: 4 } }] as const;
  node.tell({ type: "host", groups, contacts: contactsOf(FOUNDERS) });
  return node;
}

/** Lets n1 hear that n2 and n3 were rolled back. Their logs are longer than its own, but end in an earlier term. */
function hearRolledBack(node: TestNode, changes: Partial<Report> = {}): void {
  const rolledBack = { abstains: true, hasLeader: false, end: { term: 1, index: 9 }, ...changes };
  for (const name of ["n2", "n3"]) node.hear(reportOf(name, rolledBack));
}

function voteOf({ sent }: TestNode): string {
  return sent.map(({ message }) => message).findLast((message) => message.type === "report")!.vote;
}

test("the log with the latest term is the heir, and nobody votes for it unasked", () => {
  const node = witness();
  hearRolledBack(node);
  assert.deepEqual([node.standing.heir, voteOf(node)], ["n1", ""]);
});

test("a disk that has served since it was put back is the heir, although another log is later", () => {
  for (const [ledRunMs, heir] of [
    [100, "n1"],
    [101, "n2"],
  ] as const) {
    const node = witness({ resumesUnasked: true });
    hearRolledBack(node, { ledRunMs });
    assert.equal(node.standing.heir, heir);
  }
});

test("a disk records the run in which it has had a leader, also if the clock was set back", () => {
  const node = new TestNode(pageOf("n1", { disk: { ...pageOf("n1").disk, startedMs: 100 } }), { wallMs: 50 });
  assert.equal(node.page.ledRunMs, 0);
  node.setLeader("other");
  assert.equal(node.page.ledRunMs, 101);
});

test("a cluster that resumes a second time replaces both of its predecessors", () => {
  const charter = { ...charterAt(1), origin: { ...NO_ORIGIN, replaces: ["first"] } };
  const node = witness({ resumesUnasked: true }, { charter });
  hearRolledBack(node, { charter });
  hearRolledBack(node, { charter, vote: voteOf(node) });
  assert.deepEqual(node.page.charter?.origin.replaces, [charter.id, "first"]);
});

test("a member of a replaced cluster takes no part, but keeps its data until the successor has a leader", () => {
  const node = new TestNode(pageOf("n1"));
  node.hear(reportOf("n2", { accepts: "now-n1" }));
  assert.equal(node.peer("n2")?.isOpen, true);
  const charter = { ...charterAt(2), origin: { ...NO_ORIGIN, replaces: [charterAt(1).id] } };
  node.hear(reportOf("n3", { charter, hasLeader: false }));
  assert.deepEqual([node.standing.verdict, node.peer("n2")?.isOpen], [{ type: "retired", peer: "n3" }, false]);
  node.hear(reportOf("n3", { charter, hasLeader: true }));
  assert.deepEqual(node.standing.verdict, { type: "replaced" });
});

test("a cluster can resume with an outdated disk, but not with a retired one", () => {
  const heirs = (["outdated", "retired"] as const).map((type) => {
    const node = witness({}, { ban: { type, peer: "n2" } });
    hearRolledBack(node);
    return node.standing.heir;
  });
  assert.deepEqual(heirs, ["n1", undefined]);
});

test("a member that was removed stays removed when the cluster resumes", () => {
  const node = witness({ resumesUnasked: true }, { rosters: rostersOf(FOUNDERS, 5, ["n4"]) });
  hearRolledBack(node);
  hearRolledBack(node, { vote: voteOf(node) });
  assert.deepEqual([node.standing.verdict?.type, node.page.rosters[0]!.initial.removed], ["resumes", ["n4"]]);
});

test("a disk whose log has diverged abstains, and keeps its data until the others have replaced it", () => {
  const node = new TestNode(pageOf("n1"));
  const groups = [{ group: 1, leader: "other", committed: undefined, hasDiverged: true }] as const;
  node.tell({ type: "host", groups, contacts: contactsOf(FOUNDERS) });
  const restarted = new TestNode(node.page);
  assert.deepEqual([restarted.standing.verdict, restarted.standing.groups], [{ type: "outdated", peer: "n1" }, []]);
  restarted.hear(reportOf("n2", { rosters: rostersOf(["n1#000001000000", "n2", "n3"], 5) }));
  assert.deepEqual(restarted.standing.verdict, { type: "replaced" });
});

test("the latest log is the heir if every disk has witnessed a fork", () => {
  const node = witness({}, { ledRunMs: 101 });
  const sightings = [{ diskId: "n1", state: { ...pageOf("n1").disk, starts: 9, startedMs: 100 } }];
  hearRolledBack(node, { ledRunMs: 101, sightings, end: { term: 3, index: 1 } });
  assert.equal(node.standing.heir, "n2");
});

test("the peers' positions are stored soon after an election", () => {
  const node = new TestNode(pageOf("n1"));
  node.hear(reportOf("n2"));
  node.setLeader("other");
  node.receive("n2", { type: "position", run: "run-n2", position: 7 });
  assert.ok(node.timers.has("save"));
  node.fire("save");
  assert.equal(node.page.sightings[0]!.state.position, 7);
});

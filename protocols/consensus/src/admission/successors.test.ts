/** When the members of a replaced cluster stop, and that they stay stopped (admission-A10). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { clusterAt, stateOf, reportOf, membershipsOf, TestNode } from "./harness.fixture.ts";

const origin = { state: "survivor", replaces: ["cluster-1"], settings: "" };
const cluster = { ...clusterAt(2), origin };
const UNFOUNDED = reportOf("n2", { origin, cluster: undefined, hasServed: false, diskId: "", memberships: [] });
/** This successor lists n1, but has no leader that could admit a new disk. */
const SUCCESSOR = reportOf("n2", { cluster, hasLeader: false });
const CLUSTER_REPLACED = { type: "clusterReplaced", peer: "n2" };

test("a survivor's backup without a cluster neither stops a member nor keeps an empty disk from joining", () => {
  for (const state of [stateOf("n1"), undefined]) {
    const node = new TestNode(state);
    node.hear(UNFOUNDED);
    node.hear(reportOf("n3", { accepts: "now-n1" }));
    assert.deepEqual([node.status.stopReason, node.peer("n3")!.isOpen], [undefined, true]);
  }
});

test("a node tells foreign nodes which clusters it replaces only after the founding", () => {
  const claims = [undefined, stateOf("n1", { cluster })].map((state) => {
    const node = new TestNode(state, { origin });
    node.receive("n2", reportOf("n2", { clusterToken: "old" }));
    return node.sent.flatMap(({ message }) => (message.type === "wrongNode" ? [message.replaces] : []));
  });
  assert.deepEqual(claims, [[[]], [["cluster-1"]]]);
});

const MEETINGS: Record<string, (node: TestNode) => void> = {
  "lists it": (node) => node.hear(SUCCESSOR),
  "does not list it": (node) => node.hear({ ...SUCCESSOR, memberships: membershipsOf(["n2"], 0) }),
  "has another cluster token": (node) => {
    const { replaces } = origin;
    node.receive("n2", { type: "wrongNode", name: "n2", answers: "", replaces, echo: node.challengeTo("n2") });
  },
};

for (const [kind, meet] of Object.entries(MEETINGS)) {
  test(`a member that has met a successor that ${kind} stays stopped while that is down, and can rejoin later`, () => {
    const node = new TestNode(stateOf("n1"));
    meet(node);
    const restarted = new TestNode(node.state);
    for (const each of [node, restarted]) {
      each.tick(10);
      each.hear(reportOf("n3", { accepts: "now-n1" }));
      assert.deepEqual([each.status.groups, each.peer("n3")!.isOpen], [[], false]);
    }
    // The rest of the old cluster goes on without this disk. That is no reason to set the data aside and rejoin them.
    restarted.hear(reportOf("n3", { memberships: membershipsOf(["n1#000001000000", "n2", "n3"], 5) }));
    assert.deepEqual(restarted.status.stopReason, CLUSTER_REPLACED);
    restarted.hear({ ...SUCCESSOR, hasLeader: true });
    assert.deepEqual(restarted.status.stopReason, { type: "diskReplaced" });
  });
}

test("a member that was serving does not stay up to wait for a successor that lists it", () => {
  const node = new TestNode(stateOf("n1"));
  node.setLeader("self");
  node.hear(SUCCESSOR);
  assert.deepEqual(
    [node.status.stopReason?.type, node.state.quarantine],
    ["clusterReplacedMustExit", CLUSTER_REPLACED],
  );
});

test("an outdated disk also stores that its cluster was replaced, but a disk without data does not", () => {
  const outdated = new TestNode(stateOf("n1", { quarantine: { type: "outdated", peer: "n3" } }));
  const empty = new TestNode(undefined);
  empty.hear(reportOf("n3"));
  for (const node of [outdated, empty]) node.hear({ ...SUCCESSOR, hasServed: false });
  assert.deepEqual([outdated.state.quarantine, empty.state.quarantine], [CLUSTER_REPLACED, undefined]);
});

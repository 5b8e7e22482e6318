/** When the members of a replaced cluster stop, and that they stay stopped (admission-A10). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { charterAt, pageOf, reportOf, rostersOf, TestNode } from "./harness.fixture.ts";

const origin = { state: "survivor", replaces: ["cluster-1"], terms: "" };
const charter = { ...charterAt(2), origin };
const UNFOUNDED = reportOf("n2", { origin, charter: undefined, hasServed: false, diskId: "", rosters: [] });
/** This successor lists n1, but has no leader that could enter a new disk. */
const SUCCESSOR = reportOf("n2", { charter, hasLeader: false });
const RETIRED = { type: "retired", peer: "n2" };

test("a survivor's backup without a cluster neither stops a member nor keeps an empty disk from joining", () => {
  for (const page of [pageOf("n1"), undefined]) {
    const node = new TestNode(page);
    node.hear(UNFOUNDED);
    node.hear(reportOf("n3", { accepts: "now-n1" }));
    assert.deepEqual([node.standing.verdict, node.peer("n3")!.isOpen], [undefined, true]);
  }
});

test("a node tells strangers which clusters it replaces only after the founding", () => {
  const claims = [undefined, pageOf("n1", { charter })].map((page) => {
    const node = new TestNode(page, { origin });
    node.receive("n2", reportOf("n2", { seed: "old" }));
    return node.sent.flatMap(({ message }) => (message.type === "stranger" ? [message.replaces] : []));
  });
  assert.deepEqual(claims, [[[]], [["cluster-1"]]]);
});

const MEETINGS: Record<string, (node: TestNode) => void> = {
  "lists it": (node) => node.hear(SUCCESSOR),
  "does not list it": (node) => node.hear({ ...SUCCESSOR, rosters: rostersOf(["n2"], 0) }),
  "has another seed": (node) => {
    const { replaces } = origin;
    node.receive("n2", { type: "stranger", name: "n2", answers: "", replaces, echo: node.challengeTo("n2") });
  },
};

for (const [kind, meet] of Object.entries(MEETINGS)) {
  test(`a member that has met a successor that ${kind} stays stopped while that is down, and can rejoin later`, () => {
    const node = new TestNode(pageOf("n1"));
    meet(node);
    const restarted = new TestNode(node.page);
    for (const each of [node, restarted]) {
      each.tick(10);
      each.hear(reportOf("n3", { accepts: "now-n1" }));
      assert.deepEqual([each.standing.groups, each.peer("n3")!.isOpen], [[], false]);
    }
    // The rest of the old cluster goes on without this disk. That is no reason to set the data aside and rejoin them.
    restarted.hear(reportOf("n3", { rosters: rostersOf(["n1#000001000000", "n2", "n3"], 5) }));
    assert.deepEqual(restarted.standing.verdict, RETIRED);
    restarted.hear({ ...SUCCESSOR, hasLeader: true });
    assert.deepEqual(restarted.standing.verdict, { type: "replaced" });
  });
}

test("a member that was serving does not stay up to wait for a successor that lists it", () => {
  const node = new TestNode(pageOf("n1"));
  node.setLeader("self");
  node.hear(SUCCESSOR);
  assert.deepEqual([node.standing.verdict?.type, node.page.ban], ["recovered", RETIRED]);
});

test("an outdated disk is retired too, but a disk without data is not", () => {
  const outdated = new TestNode(pageOf("n1", { ban: { type: "outdated", peer: "n3" } }));
  const empty = new TestNode(undefined);
  empty.hear(reportOf("n3"));
  for (const node of [outdated, empty]) node.hear({ ...SUCCESSOR, hasServed: false });
  assert.deepEqual([outdated.page.ban, empty.page.ban], [RETIRED, undefined]);
});

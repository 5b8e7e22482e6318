/** A new cluster on a reused machine stays apart from the old one, and a member that has lost its disk does not. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { NO_ORIGIN } from "./founding.ts";
import { clusterAt, contactsOf, FOUNDERS, membershipsOf, reportOf, stateOf, TestNode } from "./harness.fixture.ts";
import type { AdmissionConfig, AdmissionStatus } from "./vocabulary.ts";

const N4 = "n4#000001dddddd";
const N5 = "n5#000001eeeeee";

function idIn({ cluster }: AdmissionStatus): string {
  return cluster?.id ?? "";
}

/** The settings of a new cluster that has nothing but n1's machine in common with that of the {@link FOUNDERS}. */
const UNRELATED: readonly Partial<AdmissionConfig>[] = [
  { founders: ["n1", "n4", "n5"], contacts: contactsOf(["n1", "n4", "n5"]) },
  { founders: ["n1", "n2", "n5"], contacts: contactsOf(["n1", "n2", "n5"]) },
  { contacts: [...contactsOf(["n1"]), { name: "n2", address: "new-2" }, { name: "n3", address: "new-3" }] },
];

test("a founder of a cluster with other names or addresses does not join one that lists it, unless it follows etcd", () => {
  for (const settings of UNRELATED) {
    for (const trustsAnyFounders of [false, true]) {
      const node = new TestNode(undefined, { ...settings, trustsAnyFounders });
      node.hear(reportOf("n3"));
      const expected = trustsAnyFounders ? [clusterAt(1).id, undefined] : ["", "otherMembers"];
      assert.deepEqual([idIn(node.status), node.peer("n3")!.mismatch], expected);
    }
  }
});

test("a leftover member of an older cluster does not stop one with other names or addresses", () => {
  for (const settings of UNRELATED) {
    const { founders = FOUNDERS } = settings;
    const state = stateOf("n1", { cluster: { ...clusterAt(2), founders }, memberships: membershipsOf(founders, 1) });
    const node = new TestNode(state, settings);
    node.hear(reportOf("n3"));
    assert.deepEqual([node.status.stopReason, node.peer("n3")!.mismatch], [undefined, "otherCluster"]);
  }
});

test("a wiped member joins its cluster with any list of members that the cluster has had, unless it has another token", () => {
  // The cluster has replaced n2 and n3 by n4 and n5, and then n4 by n6.
  const memberships = membershipsOf(["n1", N5, "n6"], 9, ["n2", "n3", N4]);
  const report = reportOf(N5, { memberships, contacts: contactsOf(["n1", "n5", "n6"]) });
  for (const founders of [FOUNDERS, ["n1", "n3", "n4"], ["n1", "n4", "n5"], ["n1", "n5", "n6"]]) {
    for (const clusterToken of ["", "new"]) {
      const node = new TestNode(undefined, { clusterToken, founders, contacts: contactsOf(founders) });
      node.hear(report);
      assert.equal(idIn(node.status), clusterToken === "" ? clusterAt(1).id : "");
    }
  }
  const contacts = [...contactsOf(["n1", "n2"]), { name: "n3", address: "former" }];
  const afterMove = new TestNode(undefined, { contacts });
  afterMove.hear(reportOf("n2"));
  assert.equal(idIn(afterMove.status), clusterAt(1).id);
});

test("a wiped member of a recovered cluster joins it, although its settings list a member that was never added again", () => {
  const founders = ["n1", "n2", "n9"];
  const node = new TestNode(undefined, { founders, contacts: contactsOf(founders) });
  const origin = { ...NO_ORIGIN, state: "survivor", replaces: ["cluster-0"] };
  node.hear(reportOf("n2", { cluster: { ...clusterAt(1), origin } }));
  assert.equal(idIn(node.status), clusterAt(1).id);
});

test("a member that has just been added joins, although its settings list another that is yet to be added", () => {
  const [founders, first] = [
    ["n1", "n2", "n3", "n9"],
    ["n2", "n3"],
  ];
  const node = new TestNode(undefined, { founders, contacts: contactsOf(founders) });
  node.hear(reportOf("n2", { cluster: { ...clusterAt(1), founders: first, disks: clusterAt(1).disks.slice(1) } }));
  assert.equal(idIn(node.status), clusterAt(1).id);
});

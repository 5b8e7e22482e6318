/** Single situations that `quorate simulate admission` has found, or does not reach. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { initialConfiguration } from "../membership/changes.ts";
import { Admission } from "./admission.ts";
import {
  clusterAt,
  configOf,
  contactsOf,
  FOUNDERS,
  stateOf,
  reportOf,
  membershipsOf,
  TestNode,
} from "./harness.fixture.ts";
import { NO_ORIGIN } from "./founding.ts";
import { firstMembership } from "./memberships.ts";
import type { AdmissionConfig, AdmissionVocabulary, Report, GroupMembership, AdmissionStatus } from "./vocabulary.ts";

const FOUNDING = initialConfiguration({ voters: FOUNDERS });
const N1_LATER = "n1#000001aaaaaa";
const N2_LATER = "n2#000001bbbbbb";
const N3_LATER = "n3#000001cccccc";
const N4 = "n4#000001dddddd";
const N5 = "n5#000001eeeeee";
/** Says that its sender has seen a start of n1's disk that this disk has never made. */
const ACCUSING: Partial<Report> = {
  lastSeen: [
    { diskId: "n1", progress: { directory: "disk-n1", runCount: 9, run: "elsewhere", startedMs: 0, position: 0 } },
  ],
};

function idIn({ cluster }: AdmissionStatus): string {
  return cluster?.id ?? "";
}

test("a damaged disk that has not been admitted draws no further id, and is set aside", () => {
  const node = new TestNode(stateOf(N1_LATER, { isAdmitted: false }), { isDamaged: true });
  node.hear(reportOf("n2", { memberships: membershipsOf(["n1#000002000000", "n2", "n3"], 5) }));
  assert.deepEqual([node.status.diskId, node.status.stopReason], [N1_LATER, { type: "diskReplaced" }]);
});

test("a cluster has served even if its leader is gone again in the same turn", () => {
  const node = new TestNode(stateOf("n1", { hasServed: false }));
  const contacts = contactsOf(FOUNDERS);
  node.tell(
    { type: "host", groups: [{ group: 1, leader: "other", committed: undefined }], contacts },
    { type: "host", groups: [{ group: 1, leader: "none", committed: undefined }], contacts },
  );
  assert.equal(node.state.hasServed, true);
});

test("copies of disks that have been replaced cannot quarantine a member, or change its memberships", () => {
  const memberships = membershipsOf(["n1", N2_LATER, N3_LATER], 5);
  const node = new TestNode(stateOf("n1", { memberships }));
  node.hear(reportOf("n2", ACCUSING));
  node.hear(reportOf("n3", ACCUSING));
  node.hear(reportOf("n3", { memberships: membershipsOf([N1_LATER, "n2", "n3"], 9) }));
  assert.deepEqual([node.status.stopReason, node.state.memberships], [undefined, memberships]);
  assert.equal(node.peer("n2")!.mismatch, "outdatedDisk");
});

test("a very old copy is quarantined if two later disks report it as outdated, but not if only one does", () => {
  const node = new TestNode(stateOf("n1"));
  node.hear(reportOf(N2_LATER, ACCUSING));
  assert.equal(node.status.stopReason, undefined);
  node.hear(reportOf(N3_LATER, ACCUSING));
  assert.deepEqual(node.status.stopReason, { type: "outdated", peer: "n2" });
});

test("a member trusts one that was added while it was away, but only after five seconds without a leader", () => {
  const added = reportOf(N4, { memberships: membershipsOf(["n1", "n3", N4], 9, ["n2"]) });
  const node = new TestNode(stateOf("n1"));
  for (const [leader, seconds, accepted] of [
    ["other", 10, ""],
    ["none", 4, ""],
    ["none", 1, added.run],
  ] as const) {
    node.setLeader(leader);
    node.tick(seconds);
    node.hear(added);
    node.tell({ type: "connected", peer: "n4" });
    assert.equal(node.peer("n4")!.run, accepted);
  }
});

test("a member without a leader trusts neither a removed member, nor those that a copy of the cluster has added", () => {
  const memberships = membershipsOf(["n1", "n3"], 5, ["n2"]);
  const node = new TestNode(stateOf("n1", { memberships }));
  node.tick(10);
  node.hear(reportOf("n2", { memberships: membershipsOf(FOUNDERS, 9) }));
  for (const id of [N4, N5])
    node.hear(reportOf(id, { ...ACCUSING, memberships: membershipsOf([N4, N5], 9, FOUNDERS) }));
  assert.deepEqual([node.status.stopReason, node.state.memberships], [undefined, memberships]);
  assert.ok(node.status.peers.every(({ run }) => run === ""));
});

test("a disk that has joined a second cluster, but holds nothing of it, goes over to the first", () => {
  const node = new TestNode(undefined);
  node.hear(reportOf("n2", { cluster: clusterAt(2) }));
  assert.equal(idIn(node.status), "cluster-2");
  node.hear(reportOf("n3"));
  assert.deepEqual([idIn(node.status), node.status.stopReason], ["cluster-1", undefined]);
  assert.deepEqual([node.peer("n2")!.run, node.status.met], ["", ["n3"]]);
});

/** A report from an older cluster, which lists n1 at its address. */
function olderReport(diskId: NodeId, changes: Partial<Report> = {}): Report {
  return reportOf(diskId, { cluster: clusterAt(0), memberships: membershipsOf(["n1", diskId], 5), ...changes });
}

test("a second cluster stops for a member of the first that it has never had", () => {
  const node = new TestNode(stateOf("n1"));
  node.hear(olderReport(N4));
  assert.deepEqual(node.status.stopReason, { type: "secondCluster", peer: "n4", clusterId: "cluster-0" });

  const onAllAddresses = new TestNode(stateOf("n1"), { address: undefined });
  onAllAddresses.hear(olderReport(N4));
  assert.equal(onAllAddresses.status.stopReason?.type, "secondCluster");

  const withoutN3 = { ...clusterAt(1), disks: clusterAt(1).disks.slice(0, 2) };
  const ofMajority = new TestNode(stateOf("n1", { cluster: withoutN3 }));
  ofMajority.hear(olderReport("n3"));
  assert.equal(ofMajority.status.stopReason?.type, "secondCluster");
});

test("a member's disk of an older cluster stops a node only until the next start", () => {
  const node = new TestNode(stateOf("n1"));
  node.hear(olderReport("n3"));
  assert.deepEqual(node.status.stopReason, { type: "maybeSecondCluster", peer: "n3", clusterId: "cluster-0" });
  assert.equal(new TestNode(node.state).status.stopReason, undefined);
});

/** Returns memberships in which n2 has moved to the address `elsewhere`. */
function afterMove(): readonly GroupMembership[] {
  const [membership] = membershipsOf(FOUNDERS, 7);
  const traits = [{ node: "n2", address: "elsewhere", priority: 1 }];
  return [{ ...membership!, configuration: { ...membership!.configuration, traits } }];
}

test("a member that was away learns another's new address from a third, but from no copy", () => {
  const told = new TestNode(stateOf("n1"));
  told.hear(reportOf("n3", { memberships: afterMove() }));
  assert.equal(told.peer("n2")!.latestAddress, "elsewhere");

  const alone = new TestNode(stateOf("n1"));
  alone.tick(10);
  alone.receive("n2", reportOf("n2", { memberships: afterMove() }));
  assert.equal(alone.peer("n2")!.latestAddress, "");
});

test("no disk at the address from which a member has moved away takes that member's place", () => {
  const node = new TestNode(stateOf("n1", { memberships: afterMove() }));
  const contacts = contactsOf(FOUNDERS).with(1, { name: "n2", address: "elsewhere" });
  node.tell({ type: "host", groups: [{ group: 1, leader: "self", committed: undefined }], contacts });
  const proposedIds = () => (node.sent.findLast(({ to }) => to === "n3")!.message as Report).proposedIds;
  // Until the member has been seen at the log's address, the one in the settings may be the newer one.
  node.hear(reportOf("n2"));
  node.hear(reportOf(N2_LATER));
  assert.deepEqual(proposedIds(), [N2_LATER]);

  node.hear(reportOf("n2", { address: "elsewhere" }));
  node.tick();
  node.hear(reportOf("n2", { run: "copy", isQuarantined: true }));
  assert.deepEqual(proposedIds(), []);
  node.hear(reportOf(N2_LATER));
  assert.deepEqual([proposedIds(), node.peer("n2")!.mismatch], [[], "formerAddress"]);
  node.hear(reportOf(N2_LATER, { run: "there", address: "elsewhere" }));
  assert.deepEqual(proposedIds(), [N2_LATER]);

  // The member's own disk may move back.
  node.hear(reportOf("n2"));
  assert.equal(node.peer("n2")!.mismatch, undefined);
});

test("a leader replaces a member's disk only if more than half of the voters find the new one at its address", () => {
  const node = new TestNode(stateOf("n1", { memberships: membershipsOf([...FOUNDERS, N4], 5) }));
  node.setLeader("self");
  node.hear(reportOf(N2_LATER));
  node.hear(reportOf("n3", { proposedIds: [N2_LATER] }));
  assert.deepEqual(node.status.replacements, []);
  node.hear(reportOf(N4, { proposedIds: [N2_LATER] }));
  assert.deepEqual(node.status.replacements, [{ group: 1, diskId: N2_LATER }]);
});

test("no older cluster stops this one through a removed member, or a mere answer", () => {
  const node = new TestNode(stateOf("n1", { memberships: membershipsOf(FOUNDERS, 5, [N5]) }));
  for (const id of [N5, "n5+2"]) node.hear(olderReport(id));
  node.receive("n4", olderReport(N4));
  node.hear(olderReport(N4, { answers: "now-n1", challenge: "" }));
  assert.equal(node.peer("n4")!.mismatch, "otherCluster");
  assert.equal(node.status.stopReason, undefined);
});

test("a sole founder under etcd's rule waits a moment, and for a node that has contacted it, and then joins its cluster", () => {
  const settings = { founding: "majority", founders: ["n1"], contacts: contactsOf(["n1"]) } as const;
  const alone = new TestNode(undefined, settings);
  assert.equal(idIn(alone.status), "");
  alone.fire("grace");
  assert.notEqual(idIn(alone.status), "");

  const wiped = new TestNode(undefined, settings);
  wiped.receive("n2", reportOf("n2"));
  wiped.fire("grace");
  wiped.hear(reportOf("n2"));
  assert.equal(idIn(wiped.status), "cluster-1");
});

test("members that may use tunnels, and reach each other, need no address in common", () => {
  const contacts = FOUNDERS.map((name) => ({ name, address: `tunnel-${name}` }));
  for (const [mayTunnel, answers, clusterId] of [
    [true, "", "cluster-1"],
    [true, "now-n1", ""],
    [false, "", ""],
  ] as const) {
    const node = new TestNode(undefined, { mayTunnel });
    node.hear(reportOf("n2", { contacts, answers }));
    assert.equal(idIn(node.status), clusterId);
  }
});

test("a new disk says so if a group has lost most of its disks while it was switched off", () => {
  for (const [voters, type] of [
    [[N1_LATER, "n2", "n3"], "groups"],
    [[N1_LATER, N2_LATER, "n3"], "lostGroups"],
  ] as const) {
    const node = new TestNode(
      stateOf(N1_LATER, { memberships: [...membershipsOf(voters, 9), firstMembership(2, FOUNDING)] }),
    );
    node.setLeader("other", [1, 2]);
    assert.deepEqual(node.status.wait, { type, groups: [2] });
  }
});

test("a member accepts a run no longer when it goes over to another cluster", () => {
  const node = new TestNode(stateOf("n1"));
  node.hear(reportOf(N2_LATER));
  assert.notEqual(node.peer("n2")!.run, "");
  node.hear(reportOf(N2_LATER, { cluster: clusterAt(2) }));
  assert.equal(node.peer("n2")!.run, "");
});

test("a member that has proposed a group just as it was removed learns that the others have begun it without it", () => {
  const node = new TestNode(
    stateOf("n1", { memberships: [...membershipsOf(FOUNDERS, 0), firstMembership(2, FOUNDING, false)] }),
  );
  node.setLeader("none", [1, 2]);
  const [removal] = membershipsOf(["n2", "n3"], 5, ["n1"]);
  node.hear(reportOf("n2", { memberships: [removal!, firstMembership(2, removal!.configuration)] }));
  node.tick(2);
  assert.deepEqual(node.status.stopReason, { type: "removed" });
});

test("a new group begins when every voter has the same proposal, and a learner is neither awaited nor asked for one", () => {
  const configuration = { ...FOUNDING, learners: [N4, N5] };
  const memberships = [{ ...firstMembership(1, FOUNDING), configuration, index: 5 }];
  const node = new TestNode(stateOf("n1", { memberships }));
  node.setLeader("other", [1, 2]);
  node.hear(reportOf(N4, { memberships: [...memberships, firstMembership(2, FOUNDING, false)] }));
  for (const round of [memberships, [...memberships, firstMembership(2, configuration, false)]]) {
    for (const id of ["n2", "n3"]) {
      assert.deepEqual(node.status.wait, { type: "groups", groups: [2] });
      node.hear(reportOf(id, { memberships: round }));
    }
  }
  assert.deepEqual(node.status.groups[1], {
    group: 2,
    initial: configuration,
    isResumed: false,
    continuation: undefined,
  });
});

test("a disk that belongs to no cluster accepts nobody", () => {
  const node = new TestNode(undefined);
  node.hear(reportOf("n2", { memberships: membershipsOf(["n2", "n3"], 5) }));
  assert.deepEqual([idIn(node.status), node.peer("n2")!.run, node.state.lastSeen], ["", "", []]);
});

test("a copy that runs elsewhere cannot change the address of a member that answers", () => {
  const node = new TestNode(stateOf("n1"));
  const moved = reportOf("n2", { run: "another", contacts: [{ name: "n2", address: "elsewhere" }] });
  node.hear(reportOf("n2"));
  node.receive("n2", moved);
  assert.equal(node.peer("n2")!.address, "at-n2");
  node.tick(6);
  node.receive("n2", moved);
  assert.equal(node.peer("n2")!.address, "elsewhere");
});

test("a node with another name at a member's address is reported, although its answer bears its own name", () => {
  const node = new TestNode(stateOf("n1"));
  node.receive("n3", { type: "wrongNode", name: "n3", echo: node.challengeTo("n2"), answers: "", replaces: [] });
  assert.deepEqual([node.peer("n2")!.mismatch, node.peer("n3")!.mismatch], ["otherName", undefined]);
});

test("a member stops for a recovered cluster only if that answers at a member's address", () => {
  const node = new TestNode(stateOf("n1"));
  const answer = { type: "wrongNode", name: "n2", answers: "", replaces: ["cluster-1"] } as const;
  node.receive("n2", { ...answer, echo: "guessed" });
  assert.equal(node.status.stopReason, undefined);
  node.receive("n2", { ...answer, echo: node.challengeTo("n2") });
  assert.deepEqual(node.status.stopReason, { type: "clusterReplacedMustExit", peer: "n2" });
});

const RESTORED = { ...NO_ORIGIN, state: "backup" };

/** Returns the report of an empty founder that agrees with a node's view. */
function agreeing({ state }: TestNode, name: NodeId, changes: Partial<Report> = {}): Report {
  const own = { name, round: 1, directory: `disk-${name}`, sinceMs: 0 };
  const view = [...state.view.filter((founder) => founder.name !== name), own];
  return reportOf(name, { cluster: undefined, hasServed: false, diskId: "", memberships: [], view, ...changes });
}

test("an empty majority founds nothing beside a founder with an initial state, but a restored one does beside an empty founder", () => {
  for (const [ours, theirs, founds] of [
    [NO_ORIGIN, RESTORED, false],
    [RESTORED, NO_ORIGIN, true],
  ] as const) {
    const node = new TestNode(undefined, { founding: "majority", origin: ours });
    node.hear(agreeing(node, "n3", { origin: theirs }));
    node.hear(agreeing(node, "n2", { origin: ours }));
    node.fire("grace");
    assert.deepEqual(node.status.cluster?.origin, founds ? ours : undefined);
  }
});

test("a founder that has restarted with other founding settings does not join the cluster that lists its disk", () => {
  const node = new TestNode(undefined, { origin: { ...NO_ORIGIN, settings: "changed" } });
  const cluster = { ...clusterAt(1), disks: [...node.state.view, ...clusterAt(1).disks.slice(1)] };
  node.hear(reportOf("n2", { cluster }));
  assert.deepEqual([node.status.cluster, node.peer("n2")!.mismatch], [undefined, "otherFounders"]);
});

test("an empty disk joins no cluster that it knows to be replaced", () => {
  const node = new TestNode(undefined);
  const cluster = { ...clusterAt(2), origin: { ...RESTORED, replaces: ["cluster-1"] } };
  node.hear(reportOf("n2", { cluster, memberships: membershipsOf(["n2"], 0) }));
  node.hear(reportOf("n3"));
  assert.equal(node.status.cluster, undefined);
});

test("a disk is set aside for a successor only if that has a leader, and answers at a member's address", () => {
  const successor = { cluster: { ...clusterAt(2), origin: { ...NO_ORIGIN, replaces: ["cluster-1"] } } };
  const node = new TestNode(stateOf("n1"));
  node.hear(reportOf(N4, successor));
  assert.equal(node.status.stopReason, undefined);
  node.hear(reportOf("n2", { ...successor, hasLeader: false }));
  assert.deepEqual(node.status.stopReason, { type: "clusterReplaced", peer: "n2" });
  node.hear(reportOf("n2", successor));
  assert.deepEqual(node.status.stopReason, { type: "diskReplaced" });
});

test("a node that is dialled under its next name gets in touch with the caller, and so learns of its removal", () => {
  const node = new TestNode(stateOf("n1"));
  const caller = reportOf(N4, { memberships: membershipsOf([N4], 9, FOUNDERS) });
  node.tick(5);
  node.receive("n4", { ...caller, to: "n1+2" });
  assert.equal(node.peer("n4")!.address, "at-n4");
  node.hear(caller);
  node.tick(2);
  assert.deepEqual(node.status.stopReason, { type: "removed" });
});

test("a cluster cannot resume without a disk that is damaged, or that may have become a voter", () => {
  const stranded = (id: NodeId, changes: Partial<Report>) =>
    reportOf(id, { isQuarantined: true, end: { term: 1, index: 5 }, ...changes });
  const withLearner = (promotable: readonly NodeId[]): readonly GroupMembership[] => {
    return [{ ...firstMembership(1, FOUNDING), configuration: { ...FOUNDING, learners: [N4], promotable }, index: 3 }];
  };
  for (const [changes, resumeSource] of [
    [{ memberships: withLearner([]) }, "n2"],
    [{ memberships: withLearner([N4]) }, undefined],
    [{ end: undefined }, undefined],
  ] as const) {
    const node = new TestNode(stateOf("n1"));
    const groups = [{ group: 1, leader: "none", committed: undefined, end: { term: 1, index: 4 } }] as const;
    node.tell({ type: "host", groups, contacts: contactsOf(FOUNDERS) });
    node.hear(stranded("n2", {}));
    node.hear(stranded("n3", changes));
    assert.equal(node.status.resumeSource, resumeSource);
  }
});

test("an empty disk that may not rejoin stops, and so does a grown cluster's member that would found it again", () => {
  const wiped = new TestNode(undefined, { mayRejoin: false });
  wiped.hear(reportOf("n2"));
  assert.deepEqual(wiped.status.stopReason, { type: "lostDisk" });
  assert.deepEqual(new TestNode(stateOf("n1"), { foundsAlone: true }).status.stopReason, { type: "foundsAlone" });
});

test("a node answers sixteen guests at a time, forgets them when they fall silent, and still hears its members", () => {
  const node = new TestNode(stateOf("n1"));
  for (let i = 0; i < 40; i++) node.receive(`guest${i}`, reportOf(`guest${i}`));
  node.hear(reportOf("n2"));
  assert.equal(node.status.peers.filter(({ isMember }) => !isMember).length, 16);
  assert.equal(node.peer("n2")!.run, "run-n2");
  node.tick(6);
  assert.equal(node.status.peers.length, 2);
});

test("the peers' positions are stored every five seconds, and before the node stops", () => {
  const node = new TestNode(stateOf("n1"));
  const stored = (position: number, wait: () => void): number => {
    node.receive("n2", { type: "position", run: "run-n2", position });
    wait();
    return node.state.lastSeen[0]!.progress.position;
  };
  node.hear(reportOf("n2"));
  const positions = [
    stored(10, () => node.tick(4)),
    stored(20, () => node.tick()),
    stored(30, () => node.tell({ type: "save" })),
  ];
  assert.deepEqual(positions, [0, 20, 30]);
});

/**
 * Simulates nodes that host no group. `start` starts one whose settings list these members, and lets two seconds pass.
 */
function withoutGroups(config: Partial<AdmissionConfig>) {
  const statuses = new Map<NodeId, AdmissionStatus>();
  let [starts, contacts] = [0, contactsOf(FOUNDERS)];
  const simulation = new Simulation<AdmissionVocabulary, Admission>({
    seed: 1,
    nodes: [...FOUNDERS, "n4"],
    down: true,
    create: (name) => new Admission(configOf(name, { run: `run${++starts}`, contacts, mayRejoin: false, ...config })),
    onOutput: (name, status) => statuses.set(name, status),
  });
  const start = (names: readonly NodeId[], members: readonly NodeId[] = FOUNDERS): void => {
    contacts = contactsOf(members);
    for (const name of names) {
      simulation.crash(name);
      simulation.start(name);
      simulation.request(name, { type: "host", groups: [], contacts });
    }
    simulation.runFor(2000);
  };
  const wipe = (name: NodeId): void => {
    simulation.crash(name);
    simulation.wipe(name);
  };
  const openAt = (name: NodeId) => statuses.get(name)!.peers.flatMap((peer) => (peer.isOpen ? peer.name : []));
  return { statuses, start, wipe, openAt };
}

test("with the rule none, nodes found nothing, and accept each other even after a wipe", () => {
  const { statuses, start, wipe, openAt } = withoutGroups({ founding: "none", founders: [] });
  start(["n1", "n2"]);
  assert.deepEqual([openAt("n1"), idIn(statuses.get("n1")!), statuses.get("n1")!.wait], [["n2"], "", undefined]);
  wipe("n2");
  start(["n2"]);
  assert.deepEqual([openAt("n1"), openAt("n2"), statuses.get("n2")!.stopReason], [["n2"], ["n1"], undefined]);
});

test("with the rule majority, half of the founders found nothing", () => {
  const founders = [...FOUNDERS, "n4"];
  const { statuses, start } = withoutGroups({ founding: "majority", founders });
  start(["n1", "n2"], founders);
  assert.equal(idIn(statuses.get("n1")!), "");
  start(["n3"], founders);
  assert.notEqual(idIn(statuses.get("n1")!), "");
});

test("a cluster without groups takes its members from the settings, and each has one disk for good", () => {
  const { statuses, start, wipe, openAt } = withoutGroups({});
  const all = [...FOUNDERS, "n4"];
  start(FOUNDERS);
  start(["n4"], all);
  assert.deepEqual([openAt("n1"), openAt("n4")], [["n2", "n3"], []]);
  start(FOUNDERS, all);
  assert.deepEqual(openAt("n4"), FOUNDERS);
  for (const name of ["n3", "n4"]) wipe(name);
  start(["n3", "n4"], all);
  assert.deepEqual([openAt("n3"), openAt("n4")], [[], []]);
  assert.deepEqual(
    [statuses.get("n3")!.stopReason?.type, statuses.get("n4")!.stopReason?.type],
    ["lostDisk", "outdated"],
  );
});

test("a second cluster whose founders the first has had stops, unless it has a token of its own", () => {
  for (const [clusterToken, stopReason] of [
    ["", "secondCluster"],
    ["new", undefined],
  ] as const) {
    const cluster = { ...clusterAt(2), founders: ["n1"] };
    const node = new TestNode(stateOf("n1", { clusterToken, cluster, memberships: membershipsOf(["n1"], 0) }), {
      clusterToken,
    });
    node.hear(reportOf("n3"));
    assert.equal(node.status.stopReason?.type, stopReason);
  }
});

test("a disk that has long had no leader trusts a disk that was admitted after its snapshot", () => {
  const diskId = "n3#000001cccccc";
  const report = reportOf(diskId, { ...ACCUSING, memberships: membershipsOf(["n1", "n2", diskId], 9) });
  for (const [leader, stopReason] of [
    ["none", "outdated"],
    ["other", undefined],
  ] as const) {
    const node = new TestNode(stateOf("n1"));
    node.setLeader(leader);
    node.hear(report);
    assert.equal(node.state.quarantine, undefined);
    node.tick(5);
    node.hear(report);
    assert.equal(node.status.stopReason?.type, stopReason);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { type GroupReport, type NodeReport } from "@quorate/server/client";

import { painter } from "../terminal/terminal.ts";
import { statusText, works } from "./status.ts";
import { groupsOf, type Survey, type SurveyedNode } from "./survey.ts";

const voters = ["n1", "n2", "n3"];

function answered(name: string, group: Partial<GroupReport>, node: Partial<NodeReport> = {}): SurveyedNode {
  const report: NodeReport = {
    name,
    version: "1.0.0",
    clusterId: "c",
    clusterToken: "quorate",
    accessFlags: [],
    settings: {},
    differences: [],
    founders: [],
    removed: [],
    pid: 1,
    healthy: true,
    reason: "",
    failures: {},
    uptimeMs: 61_000,
    members: [],
    peers: {},
    stats: {},
    counters: {},
    groups: [
      {
        name: "etcd",
        role: "follower",
        term: 3,
        leader: "n1",
        commitIndex: 10,
        appliedIndex: 10,
        lastIndex: 10,
        voters,
        learners: [],
        promotable: [],
        engine: "raft",
        generation: 1,
        version: 1,
        supportedVersion: 1,
        fault: "",
        reason: "",
        stats: {},
        ...group,
      },
    ],
    ...node,
  };
  return { name, endpoint: `${name}:1`, report };
}

const silent: SurveyedNode = { name: "n3", endpoint: "n3:1", reason: "connection refused" };
const leader = answered("n1", { role: "leader" });
const follower = answered("n2", { appliedIndex: 8 });

test("a majority that follows one leader is a quorum, and additional voters may fail", () => {
  const [all] = groupsOf([leader, follower, answered("n3", {})]);
  assert.deepEqual([all?.quorum, all?.spare, all?.leader], [true, 1, "n1"]);
  const [two] = groupsOf([leader, follower, silent]);
  assert.deepEqual([two?.quorum, two?.spare, two?.able], [true, 0, ["n1", "n2"]]);
});

test("neither a leader without followers nor followers without a leader are a quorum", () => {
  const lost: SurveyedNode = { name: "n2", endpoint: "n2:1", reason: "?" };
  assert.equal(groupsOf([leader, lost, silent])[0]?.quorum, false);
  assert.equal(groupsOf([follower, answered("n3", {})])[0]?.quorum, false);
});

test("a voter counts for each group that it serves, whatever is wrong with its other groups", () => {
  const troubled = { healthy: false, reason: "chubby has no leader" };
  const nodes = [answered("n1", { role: "leader" }, troubled), answered("n2", {}, troubled)];
  assert.deepEqual(groupsOf([...nodes, answered("n3", { reason: "its disk hangs" })])[0]?.able, ["n1", "n2"]);
});

test("if two nodes claim to lead, the one with the higher term is shown as the leader", () => {
  const newer = answered("n2", { role: "leader", term: 4, leader: "n2" });
  const [group] = groupsOf([leader, newer, answered("n3", { term: 4, leader: "n2" })]);
  assert.deepEqual([group?.leader, group?.able], ["n2", ["n2", "n3"]]);
});

test("a state with values on disk is shown with its parts", () => {
  const MIB = 2 ** 20;
  const memory = { memoryBytes: 10 * MIB, maxMemoryBytes: 50 * MIB };
  const size = { bytes: 110 * MIB, maxBytes: 200 * MIB, ...memory, fileBytes: 130 * MIB };
  const nodes = [leader, answered("n2", { size })];
  assert.match(
    statusText({ nodes, groups: groupsOf(nodes) }, painter(false)),
    /^etcd uses 110 MiB of 200 MiB: 10 MiB of 50 MiB in memory, 100 MiB in a file of 130 MiB$/m,
  );
  const small = [answered("n2", { size: { ...size, bytes: 5000, memoryBytes: 900, fileBytes: 0 } })];
  assert.match(
    statusText({ nodes: small, groups: groupsOf(small) }, painter(false)),
    /^etcd uses 5 KiB of 200 MiB: 1 KiB of 50 MiB in memory, 5 KiB on disk$/m,
  );
  const emptied = [answered("n2", { size: { ...size, bytes: size.memoryBytes } })];
  assert.match(
    statusText({ nodes: emptied, groups: groupsOf(emptied) }, painter(false)),
    /^etcd uses 10 MiB of 200 MiB: 10 MiB of 50 MiB in memory, 0 KiB in a file of 130 MiB$/m,
  );
});

test("the table shows lagging nodes and those that do not answer", () => {
  const nodes = [leader, follower, silent];
  const text = statusText({ nodes, groups: groupsOf(nodes) }, painter(false));
  assert.equal(
    text,
    `NODE  PID  HEALTH       ENGINE  ROLE      TERM  COMMIT  APPLIED  LAG     UPTIME  VERSION
n1      1  ok           raft    leader       3      10       10    0  1 min 1 s  1.0.0
n2      1  ok           raft    follower     3      10        8    2  1 min 1 s  1.0.0
n3      -  unreachable

n3 at n3:1: connection refused
etcd works: n1 leads in term 3, 2 of 3 voters available, no more may fail
`,
  );
});

test("a group with an alarm rejects writes, and keeps its quorum", () => {
  const nodes = [leader, ...["n2", "n3"].map((name) => answered(name, { alarms: ["NOSPACE"] }))];
  const seen = { nodes, groups: groupsOf(nodes) };
  const text = statusText(seen, painter(false));
  assert.match(text, /^n1 +1 +ok .*\nn2 +1 +ALARM NOSPACE /m);
  assert.match(text, /^etcd rejects writes: n1 leads in term 3, 3 of 3 voters available/m);
  assert.match(text, /^ALARM NOSPACE on n2, n3: .*quorate kv compact/m);
  assert.equal(works(seen), false);
});

test("a chain is reported as not working at an independent node that lacks its state", () => {
  const stats = { ethereum: { height: 0, secondsSinceBlock: 2, secondsOverdue: 0 } };
  const nodes = [answered("n1", {}, { groups: [], stats, independence: "--peers", healthy: false })];
  assert.match(statusText({ nodes, groups: [] }, painter(false)), /^ethereum is not served: the newest block is 0$/m);
});

test("a cluster does not work if its groups can commit, but no node serves its chain", () => {
  const unhealthy = { stats: { ethereum: { height: 0 } }, healthy: false, reason: "it has no state" };
  const nodes = voters.map((name) => answered(name, name === "n1" ? { role: "leader" } : {}, unhealthy));
  const groups = groupsOf(nodes);
  assert.deepEqual([groups[0]!.quorum, works({ nodes, groups })], [true, false]);
});

test("a chain without new blocks has stopped", () => {
  const of = (secondsSinceBlock: number, secondsOverdue = secondsSinceBlock): Survey => {
    const stats = { ethereum: { height: 23, secondsSinceBlock, secondsOverdue } };
    return { nodes: [answered("n1", {}, { groups: [], stats })], groups: [] };
  };
  assert.match(statusText(of(2), painter(false)), /^ethereum works: the newest block is 23$/m);
  assert.match(statusText(of(75), painter(false)), /has stopped: .* is 23, 1 min 15 s old$/m);
  assert.deepEqual([works(of(2)), works(of(75))], [true, false]);
  assert.equal(works(of(200, 0)), true, "unless it is idle");
});

test("a node without a replicated service is in the table", () => {
  const { report, ...node } = answered("n1", {});
  const nodes = [{ ...node, report: { ...report!, groups: [] } }];
  assert.match(statusText({ nodes, groups: [] }, painter(false)), /^n1 +1 +ok( +-){6} +1 min 1 s/m);
  assert.equal(works({ nodes, groups: [] }), true);
  assert.equal(works({ nodes: [...nodes, silent], groups: [] }), false);
});

test("a voter that gives no status counts for the quorum if the leader says that it follows", () => {
  const spareWith = (followers: readonly string[]) => {
    return groupsOf([answered("n1", { role: "leader", followers }), answered("n2", {}), silent])[0]!.spare;
  };
  assert.deepEqual([spareWith(["n2"]), spareWith(["n2", "n3"])], [0, 1]);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { initialConfiguration, type MembershipChange } from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { type Group, type GroupStatus, HostError, type HostErrorData, type Member as Part } from "@quorate/host";
import { TestGroup } from "@quorate/host/testing";

import { ClusterMembers, type ClusterMembersOptions } from "./cluster-members.ts";
import { memberOperations } from "./operations.ts";

/** A group that records requests and fails as configured. */
class FakeGroup {
  readonly name: string;
  readonly asked: string[] = [];
  /** The errors with which the next membership changes fail, in order. Once the list is empty, changes succeed. */
  readonly failures: HostErrorData[] = [];
  members: Part[];
  leader: string | undefined = "n1";
  /** The members that answer a readiness check. */
  running: readonly string[] = ["n1"];
  /** The index of the configuration. A change that is based on another one is refused, as by a real leader. */
  configurationIndex = 1;
  /** Called when a readiness check has been answered. */
  onReadinessCheck: () => void = () => {};

  constructor(name: string, members: readonly Part[]) {
    this.name = name;
    this.members = [...members];
  }

  status(): GroupStatus {
    const voters = this.members.filter(({ part }) => part === "voter").map(({ node }) => node);
    const { name, leader } = this;
    const indexes = { commitIndex: 1, appliedIndex: 1, lastIndex: 1 };
    const log = {
      engine: "raft",
      generation: 1,
      version: 1,
      supportedVersion: 1,
      fault: "",
      hasCaughtUp: true,
      isStalled: false,
      role: "leader",
      term: 1,
    } as const;
    return { name, leader, ...log, voters, learners: [], ...indexes };
  }

  get log() {
    const configuration = initialConfiguration({ voters: this.status().voters });
    return {
      configuration,
      configurationIndex: this.configurationIndex,
      commitIndex: 1,
      end: { term: 1, index: 1 },
      hasDiverged: false,
    };
  }

  async checkReadiness(names: readonly string[], needed: number) {
    const absent = names.filter((name) => !this.running.includes(name));
    this.onReadinessCheck();
    return { type: "readiness", hasMajority: names.length - absent.length >= needed, absent, unready: [] } as const;
  }

  async reconfigure(
    changes: readonly MembershipChange[],
    options: { basedOn?: number | undefined } = {},
  ): Promise<readonly Part[]> {
    const { basedOn = this.configurationIndex } = options;
    if (basedOn !== this.configurationIndex)
      throw new HostError({ code: "changeRefused", problem: "outdated", node: undefined });
    this.asked.push(changes.map((each) => `${each.type} ${"node" in each ? each.node : ""}`).join(", "));
    const failure = this.failures.shift();
    if (failure !== undefined) throw new HostError(failure);
    return this.members;
  }

  async transfer(): Promise<string> {
    this.asked.push("transfer");
    const next = this.status().voters.find((node) => node !== this.leader);
    this.leader = next ?? assert.fail("no other voter can lead");
    return this.leader;
  }
}

const voter = (node: string, address = ""): Part => ({ node, part: "voter", address, priority: 1 });
const configured = [1, 2, 3].map((n) => ({ name: `n${n}`, host: "h", port: 1000 * n + 1 }));
const add: MembershipChange = { type: "add", node: "n4", as: "voter", address: "h:4001" };
const refusedFor = (problem: "pending" | "notReady" | "alreadyMember" | "usedName") =>
  ({ code: "changeRefused", problem, node: "n4" }) as const;

function cluster(...groups: readonly (FakeGroup | Group<number>)[]): ClusterMembers {
  return new ClusterMembers(optionsOf(groups));
}

function optionsOf(groups: readonly (FakeGroup | Group<number>)[]): ClusterMembersOptions {
  return { self: "n1", groups: () => groups, configured, announced: () => undefined };
}

test("the member list uses the addresses in the log, or else the configured ones", () => {
  const one = new FakeGroup("a", [voter("n10", "far:5001#id"), voter("n2")]);
  const two = new FakeGroup("b", [voter("n9", "[::1]:6001"), voter("unheard")]);
  assert.deepEqual(cluster(one, two).list(), [
    { name: "n2", host: "h", port: 2001 },
    { name: "n9", host: "::1", port: 6001 },
    { name: "n10", host: "far", port: 5001 },
  ]);
  assert.deepEqual(cluster(new FakeGroup("a", [])).list(), configured);
});

test("a change is made in every group, and groups that already have it are skipped", async () => {
  const groups = [new FakeGroup("a", [voter("n1")]), new FakeGroup("b", [voter("n1")])] as const;
  groups[0].failures.push(refusedFor("alreadyMember"));
  assert.equal(await cluster(...groups).change([add]), undefined);
  assert.deepEqual(groups[1].asked, ["add n4"]);
  for (const group of groups) group.failures.push(refusedFor("alreadyMember"));
  assert.equal((await cluster(...groups).change([add]))?.problem, "alreadyMember");
});

test("temporary errors are retried, others reported, and a change is not made twice", async () => {
  const group = new FakeGroup("a", [voter("n1")]);
  group.failures.push(refusedFor("notReady"), refusedFor("pending"));
  assert.equal(await cluster(group).change([add]), undefined);
  assert.equal(group.asked.length, 3);
  group.failures.push(refusedFor("usedName"));
  assert.match((await cluster(group).change([add]))?.reason ?? "", /names cannot be reused/);
  group.failures.push({ code: "rejected", reason: "lostLeadership", definite: false }, refusedFor("alreadyMember"));
  assert.equal(await cluster(group).change([add]), undefined);
  group.failures.push({ code: "timeout", afterMs: 1 });
  await assert.rejects(cluster(group).change([add]), /whether the command was executed is unknown/);
});

test("neither the last voter nor one needed for a quorum can be removed", async () => {
  const remove = (node: string): MembershipChange => ({ type: "remove", node });
  const last = new FakeGroup("a", [voter("n1")]);
  assert.equal((await cluster(last).change([remove("n1")]))?.problem, "noVoters");
  // n3 is down, so without n2 only this node would be running.
  const few = new FakeGroup(
    "a",
    configured.map(({ name }) => voter(name, "127.0.0.1:2")),
  );
  const refusal = await cluster(few).change([remove("n2")]);
  assert.equal(refusal?.problem, "quorum");
  assert.match(refusal.reason, /would need 2 working voters among n1, n3, but there is no answer from n3/);
  few.leader = undefined;
  const stuck = await cluster(few).change([remove("n2")]);
  assert.match(stuck?.reason ?? "", /no answer from n3\. .* quorate recover --data-dir DIR/);
  assert.deepEqual([...last.asked, ...few.asked], []);

  const unchecked = (group: FakeGroup) => new ClusterMembers({ ...optionsOf([group]), checksRemovals: false });
  assert.equal(await unchecked(few).change([remove("n2")]), undefined);
  assert.equal((await unchecked(last).change([remove("n1")]))?.problem, "noVoters");
});

test("a removal is checked again if another member was removed after the readiness check", async () => {
  const group = new FakeGroup(
    "a",
    ["n1", "n2", "n3", "n4"].map((name) => voter(name)),
  );
  group.running = ["n1", "n2", "n3"];
  let calls = 0;
  group.onReadinessCheck = () => {
    // The first readiness check covers all groups, and the second comes right before the change.
    if (++calls !== 2) return;
    group.members = group.members.filter(({ node }) => node !== "n2");
    group.configurationIndex++;
  };
  assert.equal((await cluster(group).change([{ type: "remove", node: "n3" }]))?.problem, "quorum");
  assert.deepEqual(group.asked, []);
});

test("a removal that would cost one group its quorum is made in no group", async () => {
  // In the second group this node is still a learner.
  const learner: Part = { ...voter("n1"), part: "learner" };
  const groups = [new FakeGroup("a", [voter("n1"), voter("n2")]), new FakeGroup("b", [learner, voter("n2")])] as const;
  const refusal = await cluster(...groups).change([{ type: "remove", node: "n2" }]);
  assert.equal(refusal?.reason, "n2 is the last voter of b");
  assert.deepEqual(groups[0].asked, []);
});

test("a leader transfers its leadership before it is removed", async () => {
  const group = new FakeGroup("a", [voter("n1"), voter("n2")]);
  group.leader = "n2";
  assert.equal(await cluster(group).change([{ type: "remove", node: "n2" }]), undefined);
  assert.deepEqual(group.asked, ["transfer", "remove n2"]);
});

test("operations check their input, and a node that takes over an unstarted member keeps its address and note", async () => {
  const vacant: Part = { node: "~ab", part: "learner", address: "h:4001#ab", priority: 1 };
  const group = new FakeGroup("a", [voter("n1"), vacant]);
  const operations = memberOperations(cluster(group));
  const run = (name: string, body: object) => {
    const found = operations.find(({ path }) => path === `/members/${name}`);
    return found?.run(body) ?? assert.fail(`${name} is not an operation`);
  };
  for (const body of [
    { name: "n4" },
    { name: "-", address: "h:1001" },
    { name: "n4", address: "h:1001#x" },
    { name: "n4", address: "0.0.0.0:1001" },
  ]) {
    const outcome = await run("add", body);
    assert.equal(outcome.type === "refused" && outcome.status, 400);
  }
  const taken = await run("add", { name: "n4", address: "h:4001" });
  assert.match(taken.type === "refused" ? taken.reason : "", /~ab was added there, but its node has not started/);
  assert.equal((await run("claim", { name: "n4", unstarted: "~ab" })).type, "done");
  assert.deepEqual(group.asked, ["remove ~ab, add n4"]);
  const gone = await run("claim", { name: "n4", unstarted: "~cd" });
  assert.equal(gone.type === "refused" && gone.code, "unknownMember");
});

test("a removal can be checked without being made", async () => {
  const group = new FakeGroup("etcd", [voter("n1")]);
  const alone = cluster(group);
  assert.equal((await alone.checkRemovable("n1"))?.reason, "n1 is the last voter of etcd");
  assert.equal((await alone.checkRemovable("n9"))?.problem, "unknownMember");
  // n2 does not run.
  const pair = cluster(new FakeGroup("etcd", [voter("n1"), voter("n2")]));
  assert.equal((await pair.checkRemovable("n1"))?.problem, "quorum");
  assert.equal(await pair.checkRemovable("n2"), undefined);
  assert.deepEqual(group.asked, []);
});

test("a member steps down in the groups that it leads", async () => {
  const groups = ["etcd", "locks"].map((name) => new FakeGroup(name, [voter("n1"), voter("n2"), voter("n3")]));
  groups[1]!.leader = "n3";
  const members = cluster(...groups);
  assert.deepEqual(await members.stepDown("n1"), new Map([["etcd", "n2"]]));
  assert.equal((await members.stepDown("n1")).size, 0);
});

test("a real group refuses a repeated change, a used name, and a step-down of its only voter", async (t) => {
  const { group } = await TestGroup.start(t, new Journal());
  const members = cluster(group);
  assert.equal(await members.change([add]), undefined);
  assert.equal((await members.change([add]))?.problem, "alreadyMember");
  assert.equal(await members.change([{ type: "remove", node: "n4" }]), undefined);
  assert.equal((await members.change([add]))?.problem, "usedName");
  await assert.rejects(members.stepDown("n1"), HostError);
});

import assert from "node:assert/strict";
import { test } from "node:test";

import { unstartedMember } from "@quorate/host";

import { type MemberUrls, newId, MemberList, type MemberListOptions } from "./members.ts";

// The expected ids below come from `etcdctl member list -w json` on real clusters of etcd 3.4.23.

type Listed = MemberListOptions["group"]["members"];

/** Creates a member list, and a way for the test to change the members behind it. */
function memberListOf(self: string, founders: ReadonlyMap<string, MemberUrls>, token: string) {
  let members: Listed = [];
  let configuration = {};
  const group = {
    get members() {
      return members;
    },
    // The member list only compares this object's identity, to detect changes.
    get log() {
      return { configuration } as MemberListOptions["group"]["log"];
    },
  };
  const urlsOf = (node: string, address: string): MemberUrls | undefined => {
    if (address === "") return founders.get(node);
    return { peerUrls: [`http://${address}`], clientUrls: [`http://${address}/client`] };
  };
  const memberList = new MemberList({ self, founding: () => ({ founders, salt: "" }), token, group, urlsOf });
  const become = (next: Listed): void => {
    members = next;
    configuration = {};
  };
  return { memberList, become };
}

const urls = (n: number): MemberUrls => ({
  peerUrls: [`http://127.0.0.1:2239${n}`, `http://127.0.0.1:2238${n}`],
  clientUrls: [`http://127.0.0.1:2237${n}`],
});
const three = new Map([
  ["n1", urls(1)],
  ["n2", urls(2)],
  ["n3", urls(3)],
]);

function voter(node: string, address = ""): Listed[number] {
  return { node, part: "voter", address, priority: 1 };
}

test("the member ids of a cluster with three members and two peer URLs each are those of a real etcd", () => {
  const { memberList } = memberListOf("n1", three, "tok-7");
  assert.equal(memberList.clusterId, 7669033889773088802n.toString(16));
  assert.deepEqual(
    memberList.members.map(({ name, id }) => [name, id]),
    [
      ["n2", 8026733281652325379n.toString(16)],
      ["n1", 12446114130733645245n.toString(16)],
      ["n3", 12987598659281638573n.toString(16)],
    ],
  );
  assert.equal(memberList.self.name, "n1");
});

test("the member id of a single-member cluster with etcd's default token is that of a real etcd", () => {
  const alone = { peerUrls: ["http://127.0.0.1:21380"], clientUrls: ["http://127.0.0.1:21379"] };
  const { memberList } = memberListOf("e1", new Map([["e1", alone]]), "etcd-cluster");
  assert.equal(memberList.clusterId, "31c6e9f19e0fb0d9");
  assert.equal(memberList.self.id, "69b38ac7138de88d");
});

test("ids never change: not with an address, nor when a node takes the place of an unstarted member", () => {
  const { memberList, become } = memberListOf("n1", three, "tok-7");
  const before = new Map(memberList.members.map(({ name, id }) => [name, id]));
  const id = newId(["http://h:7061"], "tok-7", 1);
  const place = memberList.addressOf({ node: unstartedMember(id), id }, "h:7061");
  const founders = ["n1", "n2", "n3"].map((node) => voter(node));
  become([...founders, { node: unstartedMember(id), part: "learner", address: place, priority: 1 }]);
  const vacant = memberList.members.find((member) => member.id === id);
  assert.deepEqual(
    [vacant?.name, vacant?.peerUrls, vacant?.clientUrls, vacant?.isLearner],
    ["", ["http://h:7061"], [], true],
  );

  const moved = voter("n2", "elsewhere:7021");
  const taken = voter("n4", memberList.addressOf({ node: "n4", id }, "h:8061"));
  become([founders[0]!, moved, taken, voter("n5", "h:7081")]);
  const after = new Map(memberList.members.map((member) => [member.name, member]));
  assert.deepEqual([...after.keys()].toSorted(), ["n1", "n2", "n4", "n5"]);
  assert.equal(after.get("n2")?.id, before.get("n2"));
  assert.deepEqual(after.get("n2")?.peerUrls, ["http://elsewhere:7021"]);
  assert.equal(after.get("n4")?.id, id);
  assert.deepEqual(after.get("n4")?.clientUrls, ["http://h:8061/client"]);
  const five = after.get("n5")!;
  assert.equal(memberList.addressOf(five, "h:9000"), "h:9000");
  become([voter("n5", "h:9000")]);
  assert.equal(memberList.members[0]?.id, five.id);
});

test("a member that is added again with the same URL has a new id", () => {
  assert.notEqual(newId(["http://h:1"], "t", 1), newId(["http://h:1"], "t", 2));
});

test("a node that has not joined yet lists itself, and the founders from its configuration", () => {
  const { memberList, become } = memberListOf("n4", three, "tok-7");
  const { id } = memberList.self;
  assert.deepEqual(
    memberList.members.map(({ name }) => name),
    ["n2", "n1", "n3"],
  );
  become([{ node: "n4", part: "promotable", address: "h:7061", priority: 1 }]);
  assert.equal(memberList.self, memberList.members[0]);
  assert.deepEqual([memberList.self.id, memberList.self.isLearner], [id, false]);
});

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { type ChangeMembers, HostError, isUnstartedMember } from "@quorate/host";

import { METHODS } from "../wire/methods.ts";
import { type EtcdClient, TestCluster } from "./harness.fixture.ts";

class ClusterClient {
  private readonly client: EtcdClient;

  constructor(client: EtcdClient) {
    this.client = client;
  }

  add(peerUrls: readonly string[], isLearner: boolean) {
    const request = { peerUrls, isLearner };
    return this.client.call(METHODS.memberAdd, request);
  }

  list() {
    return this.client.call(METHODS.memberList, { linearizable: true });
  }

  remove(id: string) {
    return this.client.call(METHODS.memberRemove, { id });
  }

  promote(id: string) {
    return this.client.call(METHODS.memberPromote, { id });
  }

  update(id: string, peerUrls: readonly string[]) {
    return this.client.call(METHODS.memberUpdate, { id, peerUrls });
  }
}

async function three(t: TestContext, change?: ChangeMembers) {
  const cluster = await TestCluster.start(["n1", "n2", "n3"], change && { change });
  t.after(() => cluster.close());
  const client = new ClusterClient(cluster.client(await cluster.follower()));
  // Listing the members waits until the leader has committed an entry, after which it accepts membership changes.
  await client.list();
  return { cluster, client };
}

/** Asserts that a call fails with this gRPC code and etcd's error message. */
async function refused(call: Promise<unknown>, code: number, message: string): Promise<void> {
  await assert.rejects(call, { code, details: `etcdserver: ${message}` });
}

test("any member can add another one, which has no name until its node starts", async (t) => {
  const { cluster, client } = await three(t);
  const { member, members } = await client.add(["http://127.0.0.1:9"], true);
  assert.ok(member);
  assert.deepEqual(member, {
    id: member.id,
    name: "",
    peerUrls: ["http://127.0.0.1:9"],
    clientUrls: [],
    isLearner: true,
  });
  assert.equal(members.length, 4);
  const listed = (await client.list()).members;
  assert.deepEqual(
    listed.find(({ id }) => id === member.id),
    member,
  );
  assert.deepEqual(
    listed,
    listed.toSorted((a, b) => (a.id.padStart(16, "0") < b.id.padStart(16, "0") ? -1 : 1)),
  );
  const { group } = await cluster.leader();
  const vacant = group.members.find(({ node }) => isUnstartedMember(node));
  assert.deepEqual([vacant?.part, vacant?.address], ["learner", `127.0.0.1:9#${member.id}`]);
});

test("a new voter is not listed as a learner, and does not vote before it has caught up", async (t) => {
  const { cluster, client } = await three(t);
  const { member } = await client.add(["http://127.0.0.1:9"], false);
  assert.ok(member);
  assert.equal(member.isLearner, false);
  const { group } = await cluster.leader();
  assert.deepEqual(group.status().voters, ["n1", "n2", "n3"]);
  await refused(client.promote(member.id), 9, "can only promote a learner member");
});

test("a member keeps its id with a new address, and a removed id is never used again", async (t) => {
  const { cluster, client } = await three(t);
  const added = (await client.add(["http://127.0.0.1:9"], true)).member!;
  const updated = await client.update(added.id, ["http://127.0.0.1:10"]);
  const found = updated.members.find(({ id }) => id === added.id);
  assert.deepEqual(found?.peerUrls, ["http://127.0.0.1:10"]);
  const listed = (await client.list()).members.find(({ id }) => id === added.id);
  assert.deepEqual(listed?.peerUrls, ["http://127.0.0.1:10"]);
  const left = (await client.remove(added.id)).members;
  assert.equal(left.length, 3);
  await refused(client.remove(added.id), 5, "member not found");
  const again = (await client.add(["http://127.0.0.1:9"], true)).member!;
  assert.notEqual(again.id, added.id);
  assert.equal((await cluster.leader()).group.members.length, 4);
});

test("invalid changes get etcd's errors", async (t) => {
  const { client } = await three(t);
  const [founder, other] = (await client.list()).members;
  const bad = "given member URLs are invalid";
  for (const urls of [[], ["nonsense"], ["http://h"]]) {
    await refused(client.add(urls, false), 3, bad);
  }
  await refused(client.add(["http://h:1", "http://h:2"], false), 3, "a member has only one peer URL");
  await refused(client.add(founder!.peerUrls, false), 9, "Peer URLs already exists");
  await refused(client.update(other!.id, founder!.peerUrls), 9, "Peer URLs already exists");
  await refused(client.update(other!.id, ["nonsense"]), 3, bad);
  for (const call of [client.remove("1234"), client.promote("1234"), client.update("1234", ["x"])]) {
    await refused(call, 5, "member not found");
  }
  await refused(client.promote(founder!.id), 9, "can only promote a learner member");
  const { member } = await client.add(["http://127.0.0.1:9"], true);
  const lagging = "can only promote a learner member which is in sync with leader";
  await refused(client.promote(member!.id), 9, lagging);
});

test("the last voter cannot be removed", async (t) => {
  const cluster = await TestCluster.start(["n1"]);
  t.after(() => cluster.close());
  const client = new ClusterClient(cluster.client(cluster.member("n1")));
  const [only] = (await client.list()).members;
  const words = "re-configuration failed due to not enough started members";
  await refused(client.remove(only!.id), 9, words);
});

test("a change that would lose the quorum, or with an unknown outcome, gets etcd's error", async (t) => {
  const answers: (() => Promise<"quorum">)[] = [
    () => Promise.resolve("quorum"),
    () => Promise.reject(new HostError({ code: "timeout", afterMs: 1 })),
  ];
  const { client } = await three(t, () => answers.shift()!());
  const [founder] = (await client.list()).members;
  await refused(client.remove(founder!.id), 14, "unhealthy cluster");
  await refused(client.remove(founder!.id), 14, "request timed out");
});

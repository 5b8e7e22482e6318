import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";

import { HttpPort } from "@quorate/http";
import { formatAddress } from "@quorate/net";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { nodeSettings } from "../settings/node-settings.ts";
import { type MemberReport, type NodeReport, STARTING } from "../status/report-schema.ts";
import { join } from "./join.ts";
import { adoptSettings } from "./cluster-settings.ts";
import { readSavedCluster, saveCluster } from "./saved-cluster.ts";

const self = { name: "n4", host: "127.0.0.1", port: 7561 };

function listed(name: string, peer: string): MemberReport {
  return { name, peer, http: "", services: { etcd: "", ethereum: "" } };
}

function group(name: string): NodeReport["groups"][number] {
  const log = {
    role: "leader",
    term: 1,
    leader: "n1",
    engine: "paxos",
    generation: 1,
    version: 1,
    supportedVersion: 1,
    fault: "",
    reason: "",
  };
  const nothing = { commitIndex: 0, appliedIndex: 0, lastIndex: 0, stats: {} };
  return { name, ...log, ...nothing, voters: ["n1"], learners: [], promotable: [] };
}

/** A member that answers with `report` and records the operations that it receives. */
class FakeMember {
  readonly received: string[] = [];
  report: NodeReport = {
    name: "n1",
    version: "1",
    clusterId: "c",
    clusterToken: "token",
    accessFlags: [],
    settings: {},
    differences: [],
    founders: ["n1"],
    removed: ["old"],
    pid: 1,
    healthy: true,
    reason: "",
    failures: {},
    uptimeMs: 1,
    members: [listed("n1", "127.0.0.1:7501")],
    peers: {},
    groups: [],
    stats: {},
    counters: {},
  };
  onOperation: () => void = () => {};
  contact = "";

  async listen(t: TestContext): Promise<void> {
    const port = new HttpPort({
      handler: async (request, response) => {
        if (request.method === "GET") return void response.end(JSON.stringify(this.report));
        this.received.push(`${request.url} ${await text(request)}`);
        this.add(listed("n4", "127.0.0.1:7561"));
        this.onOperation();
        response.end("{}");
      },
    });
    const address = await port.listen({ host: "127.0.0.1", port: 0 });
    t.after(() => port.close());
    this.contact = `http://${formatAddress(address)}`;
  }

  add(...members: readonly MemberReport[]): void {
    this.report = { ...this.report, members: [...this.report.members, ...members] };
  }

  /** Starts a join with two contacts: first an address that is down, and then this member. */
  join(name: string, onWait: (what: string) => void = () => {}, host: string = self.host, joinAs?: string) {
    const stop = new AbortController();
    const joining = join({
      self: { ...self, name, host },
      contacts: ["127.0.0.1:2", this.contact],
      request: { timeoutMs: 60_000 },
      joinAs,
      onWait,
      signal: stop.signal,
    });
    return { joining, stop };
  }
}

test("a node waits until it is added, and then has the settings of the cluster", async (t) => {
  const member = new FakeMember();
  await member.listen(t);
  const waits: string[] = [];
  const { joining } = member.join("n4", (what) => {
    waits.push(what);
    member.report = { ...member.report, groups: [group("etcd")] };
    member.add(listed("n4", "127.0.0.1:7561"));
  });
  const cluster = await joining;
  assert.equal(waits.length, 1);
  assert.match(waits[0]!, /^an operator to add it: quorate members add n4 --address 127\.0\.0\.1:7561 --endp/);
  const founder = { name: "n1", host: "127.0.0.1", port: 7501 };
  assert.deepEqual(cluster, {
    clusterToken: "token",
    founders: ["n1"],
    members: [founder, self],
    services: ["etcd", "ethereum"],
    kept: { accessFlags: [] },
    consensus: new Map([["etcd", "paxos"]]),
  });
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-join-"));
  t.after(() => fs.rmSync(directory, { recursive: true, force: true }));
  assert.equal(readSavedCluster(directory), undefined);
  saveCluster(directory, cluster);
  assert.deepEqual({ ...readSavedCluster(directory), kept: cluster.kept }, cluster);
  for (const name of ["cluster.json", "cluster.json.copy"]) fs.writeFileSync(path.join(directory, name), "{");
  assert.throws(() => readSavedCluster(directory), /cluster\.json is damaged, .* let the node join its cluster again/);
});

test("a node gets all services of the cluster, from a member that has started", async (t) => {
  const member = new FakeMember();
  await member.listen(t);
  member.add(listed("n4", "127.0.0.1:7561"));
  const names = ["etcd", "chubby", "documents"];
  const accessFlags = ["--documents-key-file"];
  const started = { ...member.report, accessFlags, groups: names.map(group) };
  member.report = { ...member.report, reason: STARTING };
  const cluster = await member.join("n4", () => (member.report = started)).joining;
  assert.deepEqual(cluster?.services, ["etcd", "chubby", "ethereum", "documents"]);
  assert.deepEqual(cluster.kept, { accessFlags });
});

test("a node takes the place of a member that was added by its address only", async (t) => {
  const member = new FakeMember();
  await member.listen(t);
  member.add(listed("~ab", "127.0.0.1:8061"), listed("~cd", "localhost:7561"));
  const cluster = await member.join("n4").joining;
  assert.deepEqual(member.received, ['/members/claim {"name":"n4","unstarted":"~cd"}']);
  assert.deepEqual(
    cluster?.members.map(({ name }) => name),
    ["n1", "n4"],
  );
});

test("the name of a removed member, or of a member with another address is rejected", async (t) => {
  const member = new FakeMember();
  await member.listen(t);
  await assert.rejects(member.join("old").joining, /was removed from the cluster, and names cannot be reused/);
  member.add(listed("n4", "127.0.0.1:9001"));
  await assert.rejects(member.join("n4").joining, /was added at 127\.0\.0\.1:9001, but its peer port is 7561/);
});

test("a waiting node can be stopped, and asks for an address if it listens on all", async (t) => {
  const member = new FakeMember();
  await member.listen(t);
  let wait = "";
  const onWait = (what: string): void => {
    wait = what;
    stop.abort();
  };
  const { joining, stop } = member.join("n4", onWait, "0.0.0.0");
  assert.equal(await joining, undefined);
  assert.match(wait, / --address HOST:7561 /);
});

test("with --join-as a node adds itself, and repeats that while a group lacks it", async (t) => {
  const member = new FakeMember();
  await member.listen(t);
  const [without, within] = [[], ["n4"]].map((promotable) => (name: string) => {
    return { ...group(name), voters: ["n1"], promotable };
  });
  const steps = [
    [within!("etcd"), without!("chubby")],
    [within!("etcd"), within!("chubby")],
  ];
  member.onOperation = () => (member.report = { ...member.report, groups: steps.shift()! });
  await member.join("n4", undefined, "0.0.0.0", "127.0.0.1:7561").joining;
  const request = '/members/add {"name":"n4","address":"127.0.0.1:7561"}';
  assert.deepEqual(member.received, [request, request]);
  await assert.rejects(member.join("old", undefined, "0.0.0.0", "a:7561").joining, /was removed/);
});

test("an empty founder takes the settings that it lacks from a member of the cluster that it has joined, and from no other", async (t) => {
  const [foreign, member] = [new FakeMember(), new FakeMember()];
  for (const each of [foreign, member]) await each.listen(t);
  foreign.report = { ...foreign.report, clusterId: "another", groups: ["etcd", "chubby"].map(group) };
  member.report = { ...member.report, groups: ["etcd", "chubby"].map(group) };
  member.add(listed("n4", "127.0.0.1:7561"));
  const flags = { name: "n4", dataDir: temporaryDirectory(t), cluster: "n1=127.0.0.1:7501,n4=127.0.0.1:7561" };
  const members = [foreign, member].map(({ contact }) => ({
    name: "n1",
    peer: "",
    http: contact.slice("http://".length),
  }));
  const adopt = () =>
    adoptSettings(nodeSettings({ flags }), { clusterId: "c", admissionStatus: undefined }, () => members, t.signal);
  await assert.rejects(adopt(), /its cluster has chubby, ethereum, which its settings lack/);
  const { services } = nodeSettings({ flags });
  assert.deepEqual(services, ["etcd", "chubby", "ethereum"]);
  await adopt();
});

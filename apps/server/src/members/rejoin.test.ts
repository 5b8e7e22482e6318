import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { HttpPort } from "@quorate/http";
import { formatAddress } from "@quorate/net";

import { type GroupReport, type NodeReport, STARTING } from "../status/report-schema.ts";
import { latestMember, placeOf, rejoin } from "./rejoin.ts";

const SELF = { name: "n1", host: "h1", port: 7001 };

function group(lastIndex: number): GroupReport {
  const log = {
    role: "leader",
    term: 1,
    leader: "n2",
    engine: "raft",
    generation: 1,
    version: 1,
    supportedVersion: 1,
    fault: "",
  };
  const nothing = { commitIndex: 0, appliedIndex: 0, stats: {} };
  const parts = { voters: [], learners: [], promotable: [] };
  return { name: "etcd", lastIndex, ...log, ...nothing, ...parts };
}

/** The report of `n2`, which has a log of this length, about members at `h1:7001` and so on. */
function report(lastIndex: number, more: Partial<NodeReport> = {}): NodeReport {
  const members = ["n1", "n2", "n3"].map((name, at) => {
    return { name, peer: `h${at + 1}:7001`, http: "", services: {} };
  });
  return {
    name: "n2",
    version: "1",
    clusterId: "c",
    clusterToken: "t",
    accessFlags: [],
    settings: {},
    differences: [],
    founders: members,
    removed: [],
    pid: 1,
    healthy: true,
    reason: "",
    failures: {},
    uptimeMs: 1,
    members,
    peers: { n1: false, n3: true },
    met: ["n1", "n3"],
    groups: [group(lastIndex)],
    gossip: {},
    stats: {},
    counters: {},
    ...more,
  };
}

test("a node without data founds a cluster that has no leader yet, or that it has never been a part of", () => {
  assert.deepEqual(placeOf(SELF, []), { type: "founder" });
  assert.deepEqual(placeOf(SELF, [report(0)]), { type: "founder" });
  assert.deepEqual(placeOf(SELF, [report(9, { met: ["n3"] })]), { type: "founder" });
});

test("a node that has lost its data takes the place of its member under the next free name", () => {
  const lost = { type: "lost", former: "n1", name: "n1-2" };
  assert.deepEqual(placeOf(SELF, [report(9, { met: [] }), report(8)]), lost);
  const [, ...others] = report(9).members;
  const again = [{ name: "n1-2", peer: "h1:7001", http: "", services: {} }, ...others];
  const later = { members: again, removed: ["n1"], met: ["n1", "n1-2"] };
  assert.deepEqual(placeOf(SELF, [report(8), report(9, later)]), {
    type: "lost",
    former: "n1-2",
    name: "n1-3",
  });
  // It was stopped before it could start under its new name.
  const unstarted = { members: again, removed: ["n1"], met: ["n1"] };
  assert.deepEqual(placeOf(SELF, [report(9, unstarted)]), { type: "member", name: "n1-2" });
});

test("a member that is still connected is not replaced, and a removed one is not added", () => {
  const place = placeOf(SELF, [report(9, { peers: { n1: true } })]);
  assert.deepEqual(place, {
    type: "waiting",
    waitingFor: "the end of n1, which is still connected",
  });
  const members = report(9).members.slice(1);
  const removed = placeOf(SELF, [report(9, { members, removed: ["n1"] })]);
  assert.deepEqual(removed, { type: "member", name: "n1-2" });
});

test("a node without data founds no cluster while the member with the data starts or is stopped", async (t) => {
  let answer: NodeReport | undefined = report(0, { reason: STARTING });
  const port = new HttpPort({
    handler: async (request, response) => {
      if (answer === undefined) return void request.socket.destroy();
      // Without a majority, no member can be replaced.
      if (request.method === "POST") response.statusCode = 503;
      const body = request.method === "POST" ? { error: "no majority" } : answer;
      response.end(JSON.stringify(body));
    },
  });
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  t.after(() => port.close());
  const stop = new AbortController();
  const waits: string[] = [];
  const place = await rejoin({
    self: SELF,
    contacts: [`http://${formatAddress(address)}`],
    request: { timeoutMs: 60_000 },
    onWait: (waitingFor) => {
      waits.push(waitingFor);
      // It has read its log; then its operator stops it for `quorate recover`.
      answer = waits.length === 1 ? report(9) : undefined;
      if (waits.length === 3) stop.abort();
    },
    signal: stop.signal,
  });
  assert.equal(place, undefined);
  const data = "a member with the data of the cluster";
  assert.deepEqual([waits[0], waits[2]], [data, data]);
  assert.match(waits[1]!, /^the replacement of n1, .*no majority$/);
});

test("the latest member of a node is found by the names of the directories", (t) => {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-rejoin-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true }));
  const latest = (name: string): string => {
    const member = latestMember(name, dataDir);
    assert.equal(member.dataDir, path.join(dataDir, member.name));
    return member.name;
  };
  assert.equal(latest("pod-2"), "pod-2");
  const directories = ["pod-2", "pod-2-10", "pod-2-9", "pod-2-11.lost-3", "pod-20", "lost+found"];
  for (const name of [...directories, "a-3.b"]) fs.mkdirSync(path.join(dataDir, name));
  assert.equal(latest("pod-2"), "pod-2-10");
  assert.equal(latest("a.b"), "a-3.b");
});

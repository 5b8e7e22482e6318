import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { persistentStateCodec } from "@quorate/consensus/admission";
import { encode, utf8 } from "@quorate/kernel";
import { ownAddress } from "@quorate/testkit/addresses";
import { until } from "@quorate/testkit/wait";

import { Members } from "../health/members.fixture.ts";
import { rejectDirectory } from "./marker-files.ts";
import { AdmissionFile, readAdmissionState } from "./admission-file.ts";

test("the members of a second cluster stop, and only one that nobody has used gives up its data", async (t) => {
  const members = new Members(t);
  const host = ownAddress();
  const addresses = new Map(members.names.map((name, index) => [name, { host, port: 7001 + index }]));
  members.optionsOf = (name) => {
    return { members: addresses, listen: addresses.get(name)!, founding: "majority", isUnused: () => name === "n2" };
  };
  await members.found();
  await members.stop(...members.names);
  const second = await Promise.all(
    ["n1", "n2"].map((name) => {
      fs.rmSync(members.file(name), { recursive: true });
      return members.start(name);
    }),
  );
  await until("the second cluster has served", () => second.every(({ node }) => node.admissionStatus!.hasServed));
  await members.start("n3");
  await until("it stops", () => second.every(({ fatal }) => fatal.length > 0));
  assert.deepEqual([members.hasGivenUp("n1"), members.hasGivenUp("n2")], [false, true]);
});

test("a member notices that its cluster has served, however short the time with a leader was", async (t) => {
  // Switch off the periodic poll, which would usually notice the leader by chance.
  t.mock.timers.enable({ apis: ["setInterval"] });
  const members = new Members(t);
  const all = await Promise.all(members.names.map((name) => members.start(name)));
  for (const { group } of all) await group.execute(utf8("first"), { timeoutMs: 30_000 });
  await members.stop("n2", "n3");
  await until("n1 has served", () => all[0]!.node.admissionStatus!.hasServed);
});

test("a node that has set its data aside founds no cluster, whatever its settings say", async (t) => {
  const members = new Members(t, ["n1"]);
  await members.found();
  await members.stop("n1");
  rejectDirectory(members.file("n1"), "it is outdated");
  const { node } = await members.start("n1");
  assert.deepEqual(node.admissionStatus!.wait, { type: "addition" });
});

test("a disk that has lost its persistent state stores no new one beside its old log", async (t) => {
  const members = new Members(t);
  await members.found();
  await members.stop("n2", "n3");
  for (const name of ["admission.1", "admission.2"]) fs.rmSync(members.file("n3", name));
  const { node } = await members.start("n3");
  await until("n3 has heard of the cluster", () => node.clusterId !== "");
  assert.equal(readAdmissionState(members.file("n3")), undefined);
});

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`on ${engine}, a disk of a replaced cluster replays its log, but does not lead even as the only voter`, async (t) => {
    const members = new Members(t, ["n1"], engine);
    await members.found();
    // The commit index of the first command reaches the disk together with this one.
    await members.member("n1").group.execute(utf8("second"));
    await members.stop("n1");
    const file = new AdmissionFile(members.file("n1"), {
      onDurable: () => {},
      onError: assert.ifError,
      isVolatile: false,
    });
    file.append(
      0,
      encode(persistentStateCodec, {
        ...readAdmissionState(members.file("n1"))!,
        quarantine: { type: "clusterReplaced", peer: "n2" },
      }),
    );
    await file.close();
    const { node, group, journal, fatal } = await members.start("n1");
    assert.ok(node.isQuarantined);
    await assert.rejects(group.execute(utf8("third"), { timeoutMs: 400 }));
    await group.read("stale");
    assert.deepEqual([journal.commands[0], group.status().leader, fatal], ["first", undefined, []]);
  });
}

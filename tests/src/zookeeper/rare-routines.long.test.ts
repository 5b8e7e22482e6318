/**
 * Tests rare operating procedures while a client writes: with a single server, with half of the servers, and with new
 * addresses.
 */

import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";

import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

import { Operated, THREE } from "./operated-ensemble.ts";

test("five founders become three if two are stopped first", async (t) => {
  const ensemble = await Operated.start(t, 5);
  await Promise.all([4, 5].map((id) => ensemble.kill(id)));
  await ensemble.roll(THREE, THREE);
  await ensemble.hasVoters(1, "1 2 3");
  await ensemble.kill(3);
  await ensemble.keepsAll([1, 2]);
});

test("one server becomes three, and one again by way of observers", async (t) => {
  const ensemble = await Operated.start(t, 1);
  await ensemble.roll(THREE, THREE);
  await ensemble.hasVoters(2, "1 2 3");
  await ensemble.kill(1);
  await ensemble.keepsAll([2, 3]);

  await ensemble.roll([1, 2], THREE, (id) => `${ensemble.member(id)}${id > 1 ? ":observer" : ""}`);
  await ensemble.hasVoters(1, "1");
  await Promise.all([2, 3].map((id) => ensemble.kill(id)));
  await ensemble.roll([1], [1]);
  await ensemble.hasMode(1, /Mode: standalone/);
  await ensemble.keepsAll([1]);
});

test("a single server does not serve beside an ensemble that two new servers have founded", async (t) => {
  const ensemble = await Operated.start(t, 1);
  await ensemble.kill(1);
  for (const id of THREE) ensemble.configure(id, THREE, []);
  for (const id of [2, 3]) ensemble.launch(id);
  await ensemble.hasMode(2, /Mode: /);
  ensemble.launch(1);
  assert.equal(await ensemble.process(1).ended(), 2);
  assert.match(ensemble.log(1), /the servers 2, 3 have formed a different ensemble/);
});

test("two servers with empty disks and one with data have no quorum until quorate recover is run on the latter", async (t) => {
  const ensemble = await Operated.start(t, 3);
  await ensemble.keepsAll([1]);
  await Promise.all([2, 3].map((id) => ensemble.kill(id)));
  for (const id of [2, 3]) await ensemble.replaceDisk(id);
  for (const id of [2, 3]) await ensemble.logs(id, /is not a member of zookeeper yet/);
  for (const id of THREE) await ensemble.hasMode(id, /not currently serving/);
  await ensemble.killAll();
  const directory = path.join(ensemble.dataDir(1), "quorate");
  const flags = ["--as=1", `--data-dir=${directory}`];
  const { status, stderr } = await quorate("recover", ...flags);
  assert.equal(status, 0, stderr);
  await ensemble.roll(THREE, THREE);
  await ensemble.hasVoters(3, "1 2 3");
  await ensemble.keepsAll(THREE);
});

test("a survivor without the other servers' lines names the command that recovers it", async (t) => {
  const ensemble = await Operated.start(t, 3);
  await ensemble.keepsAll([1]);
  await Promise.all([2, 3].map((id) => ensemble.kill(id)));
  await ensemble.kill(1);
  ensemble.configure(1, [1], ["standaloneEnabled=false"]);
  ensemble.launch(1);
  await ensemble.logs(1, /there is no leader.*quorate recover --as 1/);
  await ensemble.kill(1);
  ensemble.configure(1, [], []);
  ensemble.launch(1);
  assert.equal(await ensemble.process(1).ended(), 1);
  const [, command = ""] = /standalone server.*run "quorate (recover [^"]+)"/.exec(ensemble.log(1)) ?? [];
  const { status, stderr } = await quorate(...command.split(" "));
  assert.equal(status, 0, stderr);
  ensemble.launch(1);
  await ensemble.keepsAll([1]);
});

test("one server changes its address in a rolling restart, and then all servers change theirs at once", async (t) => {
  const ensemble = await Operated.start(t, 3);
  const moved = (id: number): string => ensemble.member(id === 3 ? 6 : id);
  await ensemble.roll([3, 1, 2], THREE, moved);
  await until(async () => (await ensemble.word(1, "conf")).includes(`server.3=${moved(3)}`));
  for (const id of [1, 2]) {
    await ensemble.replaceDisk(id);
    await ensemble.keepsAll([id]);
    await ensemble.hasVoters(id, "1 2 3");
  }
  await ensemble.killAll();
  for (const id of THREE) {
    ensemble.configure(id, THREE, [], (member) => ensemble.member(member + 10));
    ensemble.launch(id);
  }
  await ensemble.keepsAll(THREE);
});

test("all servers serve again after their directories were put back from snapshots of different times", async (t) => {
  const ensemble = await Operated.start(t, 3);
  const snapshot = (id: number): string => `${ensemble.dataDir(id)}-snapshot`;
  for (const id of THREE) {
    await ensemble.kill(id);
    copyDataDirectory(ensemble.dataDir(id), snapshot(id));
    await ensemble.roll([id], THREE);
    await ensemble.keepsAll([id]);
  }
  await ensemble.killAll();
  for (const id of THREE) copyDataDirectory(snapshot(id), ensemble.dataDir(id));
  ensemble.acknowledged.length = 0;
  for (const id of THREE) ensemble.launch(id);
  await ensemble.logs(3, /resumes from the disk of 3.*the restore are lost/);
  for (const id of THREE) await ensemble.hasVoters(id, "1 2 3");
  await ensemble.kill(3);
  await ensemble.keepsAll([1, 2]);
});

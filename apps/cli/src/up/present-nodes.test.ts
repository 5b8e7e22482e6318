import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { clusterIdOf, RecordedDisks } from "@quorate/host";
import { saveCluster } from "@quorate/server";
import { DataDirectory } from "@quorate/storage";
import { temporaryDirectory } from "@quorate/testkit/cleanup";

import {
  checkFounders,
  continuedFounders,
  isRemoved,
  joinedNodes,
  lostFounders,
  markRemoved,
} from "./present-nodes.ts";

const NAMES = ["n1", "n2", "n3"];
const FOUNDERS = NAMES.map((name, index) => ({ name, port: 7501 + 20 * index }));

/** Creates the directory of a founder. */
async function found(dataDir: string, name: string): Promise<void> {
  const directory = { path: path.join(dataDir, name), clusterId: clusterIdOf(NAMES, "t"), nodeId: name };
  await (await DataDirectory.open(directory)).close();
}

test("nodes that have joined belong to the cluster until they are removed", async (t) => {
  const dataDir = temporaryDirectory(t);
  const founder = { name: "n1", host: "127.0.0.1", port: 7501 };
  const join = async (name: string, host: string, port: number): Promise<void> => {
    const directory = path.join(dataDir, name);
    await (await DataDirectory.open({ path: directory, clusterId: "c", nodeId: name })).close();
    const members = [founder, { name, host, port }];
    const cluster = { clusterToken: "t", founders: [founder], members };
    saveCluster(directory, { ...cluster, services: ["etcd"], consensus: new Map() });
  };
  await join("n4", "127.0.0.1", 7561);
  await join("elsewhere", "10.0.0.1", 7501);
  fs.mkdirSync(path.join(dataDir, "n1"));
  fs.writeFileSync(path.join(dataDir, "n1.log"), "");
  assert.deepEqual(await joinedNodes(dataDir), [{ name: "n4", portBase: 7560 }]);
  assert.equal(continuedFounders(dataDir, ["n1", "n4"]), undefined);
  const recovered = { clusterToken: "recovered", founders: [founder], members: [founder] };
  saveCluster(path.join(dataDir, "n1"), { ...recovered, services: [], consensus: new Map() });
  assert.deepEqual(continuedFounders(dataDir, ["n1", "n2"]), ["n1"]);

  const path4 = path.join(dataDir, "n4");
  const directory = await DataDirectory.open({ path: path4, clusterId: "c", nodeId: "n4" });
  assert.deepEqual(await joinedNodes(dataDir), [], "it runs already");
  await directory.close();
  markRemoved(dataDir, "n4");
  assert.ok(isRemoved(dataDir, "n4"));
  assert.deepEqual(await joinedNodes(dataDir), []);
});

test("founders without their data found no empty cluster beside the others", async (t) => {
  const dataDir = temporaryDirectory(t);
  await found(dataDir, "n1");
  assert.deepEqual(await lostFounders(dataDir, NAMES, []), [], "the first start was interrupted");
  const disks = new RecordedDisks(path.join(dataDir, "n1"));
  for (const name of ["n2", "n3"]) {
    disks.set(name, { directory: name, starts: 1, start: "s", position: 1 });
  }
  await assert.rejects(lostFounders(dataDir, NAMES, []), /the data of n2 and n3 .* --as n1$/);
  const joined = [{ name: "n4", portBase: 0 }];
  assert.deepEqual(await lostFounders(dataDir, NAMES, joined), ["n2", "n3"], "others replace them");
  await found(dataDir, "n2");
  assert.deepEqual(await lostFounders(dataDir, NAMES, []), [], "the others are a majority");
});

test("the settings must fit the cluster in the directory", async (t) => {
  const dataDir = temporaryDirectory(t);
  for (const name of NAMES) await found(dataDir, name);
  const check = (count: number, joined = [] as readonly { name: string; portBase: number }[]) =>
    checkFounders(dataDir, "t", FOUNDERS.slice(0, count), joined);
  await check(3);
  await assert.rejects(check(1), /has a cluster of 3 nodes: use --nodes 3/);
  const five = ["n1", "n2", "n3", "n4", "n5"].map((name, i) => ({ name, port: 7501 + 20 * i }));
  await assert.rejects(checkFounders(dataDir, "t", five, []), /has a cluster of 3 nodes: use --nodes 3/);

  const members = [{ name: "n1", host: "127.0.0.1", port: 9001 }];
  const cluster = { clusterToken: "t", founders: members, members, services: [] };
  fs.mkdirSync(path.join(dataDir, "n4"));
  saveCluster(path.join(dataDir, "n4"), { ...cluster, consensus: new Map() });
  const joined = [{ name: "n4", portBase: 9060 }];
  await assert.rejects(check(3, joined), /n1 had the port 9001: use the same --port-base/);
});

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { Node } from "@quorate/host";
import { saveCluster } from "@quorate/server";
import { DataDirectory } from "@quorate/storage";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import {
  checkFounders,
  checkMajority,
  foundersAfterRecovery,
  foundersIn,
  isRemoved,
  joinedNodes,
  markRemoved,
} from "./present-nodes.ts";

const NAMES = ["n1", "n2", "n3"];
const FOUNDERS = NAMES.map((name, index) => ({ name, port: 7501 + 20 * index }));

/** Founds a cluster of three nodes, and stops them. */
async function found(dataDir: string): Promise<void> {
  const listen = { host: "127.0.0.1", port: 0 };
  const members = new Map(NAMES.map((name) => [name, listen]));
  const nodes = NAMES.map((name) => {
    return new Node({ name, members, listen, dataDir: path.join(dataDir, name), onFatal: assert.ifError });
  });
  for (const node of nodes) members.set(node.name, await node.start());
  await until(() => nodes.every(({ clusterId }) => clusterId !== ""));
  await Promise.all(nodes.map((node) => node.stop()));
}

test("nodes that have joined belong to the cluster until they are removed", async (t) => {
  const dataDir = temporaryDirectory(t);
  const founder = { name: "n1", host: "127.0.0.1", port: 7501 };
  const join = async (name: string, host: string, port: number): Promise<void> => {
    const directory = path.join(dataDir, name);
    await (await DataDirectory.open({ path: directory, clusterToken: "c", nodeId: name })).close();
    const members = [founder, { name, host, port }];
    const cluster = { clusterToken: "t", founders: [founder.name], members };
    saveCluster(directory, { ...cluster, services: ["etcd"], consensus: new Map() });
  };
  await join("n4", "127.0.0.1", 7561);
  await join("elsewhere", "10.0.0.1", 7501);
  fs.mkdirSync(path.join(dataDir, "n1"));
  fs.writeFileSync(path.join(dataDir, "n1.log"), "");
  assert.deepEqual(await joinedNodes(dataDir), [{ name: "n4", portBase: 7560 }]);
  assert.equal(foundersAfterRecovery(dataDir, ["n1", "n4"]), undefined);
  const recovered = { clusterToken: "recovered", founders: [founder.name], members: [founder] };
  saveCluster(path.join(dataDir, "n1"), { ...recovered, services: [], consensus: new Map() });
  assert.deepEqual(foundersAfterRecovery(dataDir, ["n1", "n2"]), ["n1"]);

  const path4 = path.join(dataDir, "n4");
  const directory = await DataDirectory.open({ path: path4, clusterToken: "c", nodeId: "n4" });
  assert.deepEqual(await joinedNodes(dataDir), [], "it runs already");
  await directory.close();
  markRemoved(dataDir, "n4");
  assert.ok(isRemoved(dataDir, "n4"));
  assert.deepEqual(await joinedNodes(dataDir), []);
});

test("a cluster does not start if too few nodes have their data", async (t) => {
  const dataDir = temporaryDirectory(t);
  assert.equal(foundersIn(dataDir), undefined);
  await found(dataDir);
  fs.rmSync(path.join(dataDir, "n3"), { recursive: true });
  checkMajority(dataDir, NAMES, []);
  fs.rmSync(path.join(dataDir, "n2"), { recursive: true });
  assert.deepEqual(foundersIn(dataDir), NAMES);
  assert.throws(() => checkMajority(dataDir, NAMES, []), /the data of n2 and n3 .* --as n1$/);
  const joined = ["n4", "n5"].map((name) => ({ name, portBase: 0 }));
  checkMajority(dataDir, NAMES, joined);
});

test("the settings must fit the cluster in the directory", async (t) => {
  const dataDir = temporaryDirectory(t);
  await found(dataDir);
  const check = (count: number, joined = [] as readonly { name: string; portBase: number }[]) =>
    checkFounders(dataDir, FOUNDERS.slice(0, count), joined);
  check(3);
  assert.throws(() => check(1), /has a cluster of 3 nodes: use --nodes 3/);
  const five = ["n1", "n2", "n3", "n4", "n5"].map((name, i) => ({ name, port: 7501 + 20 * i }));
  assert.throws(() => checkFounders(dataDir, five, []), /has a cluster of 3 nodes: use --nodes 3/);

  const members = [{ name: "n1", host: "127.0.0.1", port: 9001 }];
  const cluster = { clusterToken: "t", founders: members.map(({ name }) => name), members, services: [] };
  fs.mkdirSync(path.join(dataDir, "n4"));
  saveCluster(path.join(dataDir, "n4"), { ...cluster, consensus: new Map() });
  const joined = [{ name: "n4", portBase: 9060 }];
  assert.throws(() => check(3, joined), /n1 had the port 9001: use the same --port-base/);
});

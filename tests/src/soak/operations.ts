/**
 * Things that operators do to a running cluster, such as taking a backup. The soak test runs them in turn with its
 * faults.
 */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { connect } from "quorate";

import { Cluster, NAMES, type NodeName } from "@quorate/testkit/cluster";
import { COMMAND } from "@quorate/testkit/node-process";
import { run } from "@quorate/testkit/programs";
import { withServers } from "@quorate/testkit/servers";
import { addressOf } from "./keys.ts";
import { type Fault, operatorVariables, PATIENCE_MS, patiently } from "./workload.ts";

const STORES = ["etcd", "zookeeper"] as const;

const cellOf = (cluster: Cluster) => ["--endpoints", cluster.names.map((name) => cluster.http(name)).join(",")];

/** Number of members added so far. Each gets a new name, because a removed member's name cannot be reused. */
let added = 0;

export const OPERATIONS: Readonly<Record<string, Fault>> = {
  // Restore the backup into a separate cluster. Restoring it in place would discard the clients' later writes, and the
  // checks would report those as lost.
  async "backup-and-restore"({ cluster, name, victim }) {
    const [key, value] = [`${name}/saved`, randomUUID()];
    for (const store of STORES) {
      await using q = connect(addressOf(cluster, store));
      await patiently(`${store} stores a key`, () => q.put(key, value));
    }
    await command("file", "set", `/${key}`, value, ...cellOf(cluster));
    // Take the backup from a member that has just restarted. The backup must be up to date, even though that member
    // starts from an older checkpoint.
    await cluster.kill(victim);
    cluster.launch(victim);
    const file = path.join(cluster.directory, "backup");
    await command("backup", file, "--endpoints", cluster.http(victim));
    await withServers(new Cluster({ names: ["n1"], services: [...STORES, "chubby"].join(",") }), async (copy) => {
      const place = ["--data-dir", copy.dataDir("n1"), "--cluster", `n1=${copy.peer("n1")}`];
      await command("restore", file, "--name", "n1", ...place, "--force");
      copy.launch("n1");
      for (const store of STORES) {
        await using q = connect(addressOf(copy, store));
        const found = await patiently(`the restored ${store} answers`, () => q.get(key));
        assert.equal(found, value, `the backup has the write that ${store} acknowledged before it`);
      }
      const saved = await command("file", "get", `/${key}`, ...cellOf(copy));
      assert.equal(saved, value, "the backup has the write that chubby acknowledged before it");
    });
    fs.rmSync(file);
  },

  // A fourth member joins, serves what was written before it came, and is removed again.
  async "member-change"({ cluster, name: round, victim }) {
    const name: NodeName = `n${NAMES.length + ++added}`;
    const endpoints = cluster.endpointsFor("members");
    const [key, value] = [`${round}/before-${name}`, randomUUID()];
    await using q = connect(cluster.endpoints());
    await patiently("etcd stores a key", () => q.put(key, value));
    cluster.hosts?.add(name);
    cluster.launchAdded(name, `http://${cluster.http(victim)}`);
    await command("members", "add", name, "--address", cluster.peer(name), ...endpoints);
    await patiently(`${name} votes`, () => cluster.takesPart(name, "voters"));
    await using reader = connect(cluster.etcd(name));
    assert.equal(await patiently(`${name} answers`, () => reader.get(key)), value);
    await command("members", "remove", name, ...endpoints);
    await cluster.process(name).ended(PATIENCE_MS);
    fs.rmSync(cluster.dataDir(name), { recursive: true });
  },
};

/**
 * Founds the cluster with a single node, adds the three members, and removes the founder. The soak thus runs on a
 * cluster as it is in its second year, in which no member is a founder.
 */
export async function growFromOneNode(cluster: Cluster): Promise<void> {
  const founder = "n0";
  cluster.hosts?.add(founder);
  cluster.launch(founder, { "--cluster": `${founder}=${cluster.peer(founder)}` });
  const endpoints = ["--endpoints", cluster.http(founder)];
  for (const name of NAMES) {
    await command("members", "add", name, "--address", cluster.peer(name), ...endpoints);
    cluster.launch(name, { "--join": cluster.peer(founder) });
    await patiently(`${name} votes`, async () => {
      const { groups } = await cluster.status(name);
      if (!groups.every(({ voters }) => voters.includes(name))) throw new Error("it does not vote everywhere");
    });
  }
  await command("members", "remove", founder, ...cluster.endpointsFor("members"));
  await cluster.process(founder).ended(PATIENCE_MS);
}

/** Repeats a `quorate` command until it succeeds, as an operator would while a leader changes. */
function command(...words: readonly string[]): Promise<string> {
  return patiently(`quorate ${words.slice(0, 2).join(" ")} succeeds`, async () => {
    const { status, stdout, stderr } = await run(
      process.execPath,
      [COMMAND, ...words],
      "",
      PATIENCE_MS,
      operatorVariables(),
    );
    if (status !== 0) throw new Error(stderr);
    return stdout;
  });
}

/** The data that the upgrade tests keep in each service of a cluster. */

import assert from "node:assert/strict";
import fs from "node:fs";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { CURRENT, type Release } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";

import { entryOf } from "./entries.ts";

export const SERVICES = "etcd,zookeeper,chubby,documents";
/** A node keeps a value of this size on disk, apart from the state that holds the small ones. */
const LARGE = "é".repeat(5000);

/** One release's clients of all services, which talk to one node. Chubby's talks to the master. */
export class Clients {
  readonly stores;
  readonly cell;
  readonly documents;

  constructor(release: Release, cluster: Cluster, name: NodeName) {
    const { connect } = entryOf(release, "quorate");
    const { Chubby } = entryOf(release, "quorate/chubby");
    const { DocumentClient } = entryOf(release, "quorate/documents");
    const addresses = [cluster.etcd(name), `zookeeper://${cluster.host}:${cluster.base(name) + 3}`];
    this.stores = addresses.map((address) => connect(address, { timeoutMs: 60_000 }));
    this.cell = new Chubby({ endpoints: cluster.names.map((each) => cluster.http(each)) });
    this.documents = new DocumentClient({ endpoints: [cluster.http(name)], timeoutMs: 60_000 });
  }

  /** Writes to each service under `name`. Returns the fencing tokens that the two stores have given. */
  async write(name: string): Promise<readonly number[]> {
    await this.cell.open(`/${name}`, { create: "may", contents: name });
    for (const text of ["draft", name]) await this.documents.write(name, { text });
    return Promise.all(
      this.stores.map(async (q) => {
        for (const value of ["first", name]) await q.put(`${name}/small`, value);
        await q.put(`${name}/large`, LARGE + name);
        await q.put(`${name}/deleted`, "secret");
        await q.delete(`${name}/deleted`);
        return q.lock("fenced", async ({ token }) => token);
      }),
    );
  }

  /** Checks that each service has what {@link write} has written under `name`. */
  async check(name: string): Promise<void> {
    for (const q of this.stores) {
      const values = await Promise.all(["small", "large", "deleted"].map((key) => q.get(`${name}/${key}`)));
      assert.deepEqual(values, [name, LARGE + name, undefined]);
    }
    assert.equal(new TextDecoder().decode((await this.cell.read(`/${name}`))?.contents), name);
    assert.equal(await this.documents.text(name), name);
  }

  /** Writes so much that each service takes a checkpoint, if the nodes have `--checkpoint-bytes 65536`. */
  async pad(): Promise<void> {
    const padding = "x".repeat(100_000);
    for (const q of this.stores) await q.put("padding", padding);
    await this.cell.open("/padding", { create: "may", contents: padding });
    await this.documents.write("padding", { text: padding });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.stores, this.cell].map((client) => client.close()));
  }
}

/** Runs a command, and returns its output. Fails unless its status is 0. */
export async function succeeds(release: Release, ...words: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await release.quorate(...words);
  assert.equal(status, 0, stderr);
  return stdout;
}

/** Replaces all nodes of a cluster by current ones that have restored a backup. */
export async function restoreAll(cluster: Cluster, backup: string, ...flags: readonly string[]): Promise<void> {
  await cluster.killAll();
  const members = cluster.names.map((name) => `${name}=${cluster.peer(name)}`).join();
  for (const name of cluster.names) {
    const dataDir = cluster.dataDir(name);
    fs.rmSync(dataDir, { recursive: true });
    await succeeds(CURRENT, "restore", backup, "--name", name, "--cluster", members, "--data-dir", dataDir, ...flags);
  }
  cluster.program = CURRENT.command;
  await cluster.start(...cluster.names);
}

/** Calls a method of etcd's JSON gateway on `n1`. */
export function callEtcd(cluster: Cluster, method: string, request: object): Promise<Record<string, unknown>> {
  return until(`etcd answers ${method}`, async () => {
    const body = JSON.stringify(request);
    const response = await fetch(`http://${cluster.etcd("n1")}/v3/${method}`, { method: "POST", body });
    assert.ok(response.ok, await response.clone().text());
    return (await response.json()) as Record<string, unknown>;
  });
}

/**
 * An operator moves the data of a real etcd to Quorate, loses two of three machines, and moves back to etcd, as
 * docs/guides/etcd-migration.md describes it.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { withRealEtcd } from "@quorate/testkit/peers/etcd";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { until } from "@quorate/testkit/wait";

/** Keys with history, deletions, a compaction, a large value, and one key under a lease. */
async function fill(etcdctl: Etcdctl): Promise<void> {
  for (let i = 0; i < 20; i++) await etcdctl.do(["put", `config/${i % 7}`, `value ${i}`]);
  await etcdctl.do(["del", "config/3"]);
  await etcdctl.do(["put", "large"], "x".repeat(200_000));
  const granted = await etcdctl.do(["lease", "grant", "3600"]);
  const [, lease = ""] = /lease (\w+) granted/.exec(granted) ?? [];
  await etcdctl.do(["put", "session", "open", `--lease=${lease}`]);
  await etcdctl.do(["compact", "10"]);
  await etcdctl.do(["put", "config/1", "last"]);
}

/** etcd's hash of all keys with their history up to a revision. */
async function hashAt(etcdctl: Etcdctl, revision: number): Promise<number> {
  const [{ HashKV } = {}] = (await etcdctl.json("endpoint", "hashkv", `--rev=${revision}`)) as unknown as readonly {
    readonly HashKV?: { readonly hash: number };
  }[];
  return HashKV?.hash ?? assert.fail("no hash");
}

/** Restores a backup file into every node's data directory, which founds a new cluster. */
async function restore(cluster: Cluster, file: string): Promise<void> {
  const members = NAMES.map((name) => `${name}=${cluster.peer(name)}`).join(",");
  for (const name of NAMES) {
    fs.rmSync(cluster.dataDir(name), { recursive: true, force: true });
    const place = ["--data-dir", cluster.dataDir(name), "--name", name, "--cluster", members];
    const { status, stdout, stderr } = await quorate("restore", file, ...place, "--reuse-tokens");
    assert.equal(status, 0, stderr);
    // The printed advice must keep the etcd API on the port to which etcd clients already connect.
    assert.match(stdout, /quorate etcd .*\n.* --peer-port \d+ --etcd-port /);
  }
}

const KEPT = ["get", "", "--prefix"];

test("data moves from etcd to Quorate and back, through the loss of two of three nodes", async () => {
  await withCluster({ services: "etcd" }, async (cluster) => {
    const [first, ...lost] = NAMES as readonly [NodeName, NodeName, NodeName];
    const file = path.join(cluster.directory, "from-etcd");
    let content = "";
    let hash = 0;
    let revision = 0;
    await withRealEtcd(async (endpoint) => {
      const etcdctl = new Etcdctl(endpoint);
      await fill(etcdctl);
      content = await etcdctl.do(KEPT);
      revision = (await etcdctl.json("get", "session")).header.revision ?? 0;
      hash = await hashAt(etcdctl, revision);
      await etcdctl.do(["snapshot", "save", file]);
    });

    await cluster.killAll();
    await restore(cluster, file);
    await cluster.start(...NAMES);
    const etcdctl = new Etcdctl(cluster.etcd(first));
    assert.equal(await etcdctl.do(KEPT), content);
    assert.equal(await hashAt(etcdctl, revision), hash);
    assert.match(await etcdctl.do(["lease", "list"]), /found 1 leases/);
    await etcdctl.do(["put", "written", "here"]);

    // Two machines are lost for good.
    for (const name of lost) {
      await cluster.process(name).killed();
      fs.rmSync(cluster.dataDir(name), { recursive: true });
    }
    const remove = ["members", "remove", lost[0], "--endpoints", cluster.http(first)];
    await until("the majority is missed", async () => {
      return /quorate recover --data-dir DIR --as NAME/.test((await quorate(...remove)).stderr);
    });
    await cluster.process(first).terminate();
    const dataDir = ["--data-dir", cluster.dataDir(first)];
    const recovered = await quorate("recover", ...dataDir, "--as", first);
    assert.equal(recovered.status, 0, recovered.stderr);
    await cluster.start(first);
    assert.equal(await etcdctl.do(["get", "written", "--print-value-only"]), "here\n");

    // The recovery has raised the revision. etcd hashes nothing at a compacted revision, so write once more.
    await etcdctl.do(["put", "written", "again"]);
    content = await etcdctl.do(KEPT);
    revision = (await etcdctl.json("get", "written")).header.revision ?? 0;
    hash = await hashAt(etcdctl, revision);
    await etcdctl.do(["user", "add", "root", "--new-user-password=pw"]);
    await etcdctl.do(["user", "grant-role", "root", "root"]);
    await etcdctl.do(["auth", "enable"]);
    const asRoot = ["--user", "root:pw"];
    const back = path.join(cluster.directory, "to-etcd");
    await etcdctl.with(asRoot).do(["snapshot", "save", back]);
    assert.match(await etcdctl.do(["snapshot", "status", back]), new RegExp(`, ${revision}, `));
    await withRealEtcd(
      async (endpoint) => {
        assert.match((await new Etcdctl(endpoint).try(KEPT)).stderr, /user name is empty/);
        const real = new Etcdctl(endpoint).with(asRoot);
        assert.equal(await real.do(KEPT), content);
        assert.equal(await hashAt(real, revision), hash);
        assert.match(await real.do(["lease", "list"]), /found 1 leases/);
        await real.do(["put", "config/1", "etcd again"]);
      },
      { snapshot: back },
    );
  });
});

/** Clients of etcd keep running while their cluster is replaced by one with older data (docs/operating/backup.md). */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { withRealEtcd } from "@quorate/testkit/peers/etcd";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { type Program } from "@quorate/testkit/programs";
import { until, within } from "@quorate/testkit/wait";
import { Etcd3 } from "etcd3";

const COMPACTED = /required revision has been compacted/;

/** Runs a command that must succeed, and returns what it printed. */
async function operate(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await quorate(...args);
  assert.equal(status, 0, stderr);
  return stdout;
}

function restore(cluster: Cluster, name: NodeName, file: string, more: readonly string[] = []) {
  const members = NAMES.map((each) => `${each}=${cluster.peer(each)}`).join(",");
  fs.rmSync(cluster.dataDir(name), { recursive: true });
  const place = ["--data-dir", cluster.dataDir(name), "--name", name, "--cluster", members];
  return operate("restore", file, ...place, ...more);
}

/**
 * Starts an `etcdctl watch` on `key`, and waits until it has seen a write that the restore will lose. Then it pauses
 * the process, because etcdctl would exit if it reconnected before the new cluster has a leader.
 */
async function watchLostWrite(t: TestContext, etcdctl: Etcdctl): Promise<Program> {
  const watch = etcdctl.talk("watch", "key", "--rev=1");
  t.after(() => watch.kill());
  await etcdctl.do(["put", "key", "lost"]);
  await watch.prints(/lost/);
  watch.pause();
  return watch;
}

async function assertCompacted(watch: Program): Promise<void> {
  watch.resume();
  await watch.ended();
  assert.match(watch.stderr, COMPACTED);
}

/** Returns the store's revision, which must be above that of the lost write. */
async function raisedRevision(etcdctl: Etcdctl): Promise<number> {
  const { revision = 0 } = (await etcdctl.json("get", "key")).header;
  assert.ok(revision > 3, `revision ${revision}`);
  return revision;
}

async function assertKept(etcdctl: Etcdctl, revision: number): Promise<void> {
  const { header, kvs } = await etcdctl.json("get", "key");
  const found = kvs?.map((kv) => [atob(kv.value ?? ""), kv.mod_revision]);
  assert.deepEqual([header.revision, found], [revision, [["kept", 2]]]);
}

test("after a restore, resumed watches get an error", (t) =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const first = new Etcdctl(cluster.etcd("n1"));
    await first.do(["put", "key", "kept"]);
    const file = path.join(cluster.directory, "backup");
    await operate("backup", file, ...cluster.endpointsFor("backup"));
    const client = new Etcd3({ hosts: `http://${cluster.etcd("n1")}` });
    try {
      const failed = once(await client.watch().key("key").create(), "error");
      const watch = await watchLostWrite(t, first);

      await cluster.killAll();
      for (const name of NAMES) await restore(cluster, name, file);
      await cluster.start(...NAMES);
      await assertCompacted(watch);
      assert.match(String(await within("npm etcd3 reports an error", failed)), /Watcher canceled/);
    } finally {
      client.close();
    }
    const revision = await raisedRevision(first);
    for (const name of NAMES) await assertKept(new Etcdctl(cluster.etcd(name)), revision);

    await first.do(["put", "key", "new"]);
    const hashes = new Set<string>();
    for (const name of NAMES) {
      const etcdctl = new Etcdctl(cluster.etcd(name));
      assert.equal((await etcdctl.json("get", "key")).kvs?.[0]?.mod_revision, revision + 1);
      hashes.add((await etcdctl.do(["endpoint", "hashkv"])).split(", ")[1]!);
    }
    assert.equal(hashes.size, 1);
  }));

test("after a recovery, a resumed watch gets an error", (t) =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const etcdctl = new Etcdctl(...cluster.endpoints());
    await etcdctl.do(["put", "key", "kept"]);
    await assertKept(new Etcdctl(cluster.etcd("n1")), 2);
    await cluster.process("n1").terminate();
    await cluster.leader();
    const watch = await watchLostWrite(t, etcdctl);
    await cluster.killAll();

    await operate("recover", "--data-dir", cluster.dataDir("n1"), "--as", "n1");
    await cluster.start("n1");
    await assertCompacted(watch);
    const survivor = new Etcdctl(cluster.etcd("n1"));
    const revision = await raisedRevision(survivor);
    await assertKept(survivor, revision);

    // A real etcd that is restored from this snapshot must continue from the raised revision, although no key has been
    // written at that revision.
    const file = path.join(cluster.directory, "to-etcd");
    await survivor.do(["snapshot", "save", file]);
    await withRealEtcd((endpoint) => assertKept(new Etcdctl(endpoint), revision), { snapshot: file });
  }));

test("a member that was restored with --reuse-tokens is refused by members that were not", () =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const file = path.join(cluster.directory, "backup");
    await operate("backup", file, ...cluster.endpointsFor("backup"));
    await cluster.killAll();
    const token = ["--cluster-token", "second"];
    for (const name of ["n1", "n2"] as const) await restore(cluster, name, file, token);
    await restore(cluster, "n3", file, [...token, "--reuse-tokens"]);
    await cluster.start("n1", "n2");
    cluster.launch("n3");
    await until("n3 reports the refusal", () => {
      return /n1 was restored from another backup, .* with the same settings/.test(
        fs.readFileSync(path.join(cluster.directory, "n3.log"), "utf8"),
      );
    });
  }));

/**
 * Checks that the log, `status` and `doctor` explain an outage, and also a resource shortage that would lead to one.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";

import { mountSmall } from "./disk.ts";

const MIB = 2 ** 20;

function logs(cluster: Cluster, name: NodeName, line: RegExp): Promise<boolean> {
  return until(`${name} logs ${line.source}`, () => line.test(cluster.log(name)));
}

function prints(cluster: Cluster, command: string, ...lines: readonly RegExp[]): Promise<boolean> {
  return until(async () => {
    const { stdout } = await quorate(command, ...cluster.endpointsFor(command));
    for (const line of lines) assert.match(stdout, line);
    return true;
  });
}

async function metric(cluster: Cluster, name: NodeName, series: string): Promise<number> {
  const text = await (await fetch(`http://${cluster.http(name)}/metrics`)).text();
  const line = text.split("\n").find((each) => each.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

/** Makes the nodes that start from now on believe that their container has this limit. */
function limitMemory(cluster: Cluster, bytes: number): void {
  cluster.program = path.join(cluster.directory, `limit-${bytes}.mjs`);
  const source = `process.constrainedMemory = () => ${bytes}; await import(${JSON.stringify(COMMAND)});`;
  fs.writeFileSync(cluster.program, source);
}

test("a member that cannot resolve the others names the cause in its log, in status and in doctor", () =>
  withCluster({ services: "etcd" }, async (cluster) => {
    await cluster.kill("n3");
    cluster.setNames("n3", { addresses: {} });
    const misspelt = `n1=m1.test:7501,n2=m2.test:7521,n3=${cluster.peer("n3")}`;
    cluster.launch("n3", { "--cluster": misspelt });
    await logs(cluster, "n3", /"level":40.*m1\.test:7501: unknown host: m1\.test does not resolve/);
    const cause = /n3 cannot connect to n2: unknown host: m2\.test does not resolve/;
    await prints(cluster, "status", cause);
    await prints(cluster, "doctor", new RegExp(`${cause.source}\n +remedy: .*name servers on n3`));
  }));

test("the loss of the quorum is a warning that names the missing members, and does not flood the log", () =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const before = cluster.log("n3").length;
    await Promise.all([cluster.kill("n1"), cluster.kill("n2")]);
    const missing = "n1 is missing .connection refused.; n2 is missing .connection refused.";
    await logs(cluster, "n3", new RegExp(`"level":40.*etcd has no quorum: .*${missing}`));
    await prints(cluster, "status", /n3 cannot connect to n1: connection refused/);
    const campaigns =
      cluster
        .log("n3")
        .slice(before)
        .match(/"msg":"campaigning"/g) ?? [];
    assert.ok(campaigns.length <= 1, `${campaigns.length} lines`);
    await cluster.start("n1");
    await logs(cluster, "n3", /etcd has a leader again/);
  }));

test("a node warns if its host name is a loopback address, or if --cluster lists it elsewhere", () =>
  withServers(new Cluster({ names: ["n1"], services: "etcd", flags: ["--insecure"] }), async (cluster) => {
    cluster.setNames("n1", { addresses: { "debian.test": [cluster.host] } });
    cluster.launch("n1", { "--host": "debian.test" });
    await logs(cluster, "n1", /debian\.test resolves to 127\.\S+ .* listens on loopback/);
    assert.doesNotMatch(cluster.log("n1"), /--cluster lists/);
    await cluster.kill("n1");
    cluster.launch("n1", { "--cluster": `n1=${ownAddress()}:7501` });
    await logs(cluster, "n1", /--cluster lists n1 at \S+, but this node listens on /);
  }));

test("a disk with 20 MB left is in the log, in status, in doctor and in the metrics", (t) =>
  withServers(new Cluster({ names: ["n1"], services: "etcd" }), async (cluster) => {
    const disk = mountSmall(cluster.dataDir("n1"), 20 * MIB);
    if (disk === undefined) return t.skip("this user may not mount a small disk");
    try {
      await cluster.start("n1");
      const shortage = /has only \d+ MiB free on its disk, but needs 512 MiB/;
      await logs(cluster, "n1", shortage);
      await prints(cluster, "status", shortage);
      await prints(cluster, "doctor", shortage);
      assert.ok((await metric(cluster, "n1", "quorate_disk_free_bytes")) <= 20 * MIB);
      assert.ok((await metric(cluster, "n1", "quorate_disk_needed_bytes")) >= 512 * MIB);
      disk.grow(1024 * MIB);
      await prints(cluster, "doctor", /could fill up within its quotas of 2048 MiB/);
    } finally {
      await cluster.kill("n1");
      disk.unmount();
    }
  }));

test("the default quota follows the memory limit, members agree on one, and a member near its limit says so", () =>
  withServers(new Cluster({ services: "etcd" }), async (cluster) => {
    for (const name of NAMES) {
      limitMemory(cluster, { n1: 2048, n2: 512, n3: 16 }[name] * MIB);
      cluster.launch(name);
    }
    await cluster.serving(...NAMES);
    const quota = 'quorate_state_memory_quota_bytes{group="etcd"}';
    for (const name of NAMES) {
      await until(`${name} has the median`, async () => (await metric(cluster, name, quota)) === 64 * MIB);
    }
    const shortage = /has only 0 MiB left of its 16 MiB of memory/;
    await logs(cluster, "n3", shortage);
    await prints(cluster, "doctor", shortage, /^ok +settings/m);
  }));

test("status names a member that lacks an access control setting which the others have", () =>
  withServers(new Cluster({ services: "etcd,documents" }), async (cluster) => {
    const key = path.join(cluster.directory, "documents.key");
    fs.writeFileSync(key, "k".repeat(64));
    for (const name of cluster.others("n3")) cluster.launch(name, { "--documents-key-file": key });
    cluster.launch("n3");
    const difference = /--documents-key-file is set on n1, but not set on n3/;
    await prints(cluster, "status", difference);
    await logs(cluster, "n3", difference);
  }));

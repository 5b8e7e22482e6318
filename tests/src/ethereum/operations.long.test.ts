import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

import { change } from "../node/member-commands.ts";

const CHAIN = ["--chain", "bft", "--empty-block-period", "1"];

function blockAt(cluster: Cluster, name: NodeName, height: number): Promise<string> {
  return until(`${name} has block ${height}`, async () => {
    const endpoints = ["--endpoints", cluster.http(name)];
    const { status, stdout } = await quorate("chain", "block", `${height}`, "--json", ...endpoints);
    return status === 0 && stdout;
  });
}

test("a cluster that serves only a chain gets a new member, and continues from that member's backup", async () => {
  await withCluster({ names: ["n1"], services: "ethereum", flags: CHAIN }, async (cluster) => {
    await change(cluster.http("n1"), "add", "n2", "--address", cluster.peer("n2"));
    const joining = { "--port-base": String(cluster.base("n2")), "--join": cluster.peer("n1") };
    cluster.launch("n2", { ...joining, "--cluster": undefined });
    await cluster.takesPart("n2", "voters");
    const second = await blockAt(cluster, "n2", 2);

    // The backup goes through standard output and input, which can be read only once. consortium.long.test.ts uses a file.
    const file = path.join(cluster.directory, "backup");
    const redirected = (redirection: "<" | ">", ...words: readonly string[]) =>
      run("sh", ["-c", `"$@" ${redirection} "$0"`, file, process.execPath, COMMAND, ...words]);
    const saved = await redirected(">", "backup", "-", "--endpoints", cluster.http("n2"));
    const [, height] = /ethereum up to block (\d+)/.exec(saved.stderr) ?? assert.fail(saved.stderr);
    await cluster.killAll();
    fs.rmSync(cluster.dataDir("n1"), { recursive: true });
    const place = ["--data-dir", cluster.dataDir("n1"), "--cluster", `n1=${cluster.peer("n1")}`];
    const restored = await redirected("<", "restore", "-", ...place);
    assert.match(restored.stdout, /needs --chain bft .*--empty-block-period 1\./, restored.stderr);

    await cluster.start("n1");
    assert.equal(await blockAt(cluster, "n1", 2), second);
    await blockAt(cluster, "n1", Number(height) + 2);
  });
});

test("after a recovery by mistake, a chain continues from the backup of a replaced member", async () => {
  await withCluster({ names: ["n1", "n2"], services: "etcd,ethereum", flags: CHAIN }, async (cluster) => {
    const second = await blockAt(cluster, "n1", 2);
    await cluster.kill("n2");
    assert.equal((await quorate("recover", "--data-dir", cluster.dataDir("n2"), "--as", "n2", "--force")).status, 0);
    cluster.launch("n2");
    await cluster.process("n1").ended();
    await cluster.kill("n2");

    cluster.launch("n1");
    const file = path.join(cluster.directory, "backup");
    const save = async (): Promise<string> => {
      const { status, stdout, stderr } = await quorate(
        "backup",
        file,
        "--serializable",
        "--endpoints",
        cluster.http("n1"),
      );
      assert.equal(status, 0, stderr);
      return stdout + stderr;
    };
    // The member first waits in vain for new blocks, which takes 20 seconds.
    const [, height] = /ethereum up to block (\d+)/.exec(await until("n1 gives a backup", save, 90_000))!;
    await cluster.kill("n1");
    const members = cluster.names.map((name) => `${name}=${cluster.peer(name)}`).join();
    for (const name of cluster.names) {
      fs.rmSync(cluster.dataDir(name), { recursive: true });
      const restored = await quorate(
        "restore",
        file,
        "--name",
        name,
        "--data-dir",
        cluster.dataDir(name),
        "--cluster",
        members,
      );
      assert.equal(restored.status, 0, restored.stderr);
    }
    await cluster.start("n1", "n2");
    assert.equal(await blockAt(cluster, "n1", 2), second);
    await blockAt(cluster, "n1", Number(height) + 2);
  });
});

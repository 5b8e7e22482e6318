import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { COMMAND, quorate } from "@quorate/testkit/node-process";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

const flags = ["--empty-block-period", "1"];

function blockAt(cluster: Cluster, name: NodeName, height: number): Promise<string> {
  return until(`${name} has block ${height}`, async () => {
    const endpoints = ["--endpoints", cluster.http(name)];
    const { status, stdout } = await quorate("chain", "block", `${height}`, "--json", ...endpoints);
    return status === 0 && stdout;
  });
}

test("under proof of authority, a founder replaces its disk, and the chain continues from a backup after losing all disks", async () => {
  await withCluster(chainBy("proof-of-authority", { flags }), async (cluster) => {
    const second = await blockAt(cluster, "n2", 2);
    await cluster.kill("n2");
    fs.rmSync(cluster.dataDir("n2"), { recursive: true });
    await cluster.start("n2");
    assert.equal(await blockAt(cluster, "n2", 2), second);

    // The backup goes through standard output and input, which can be read only once. consortium.long.test.ts uses a
    // file.
    const file = path.join(cluster.directory, "backup");
    const redirected = (redirection: "<" | ">", ...words: readonly string[]) =>
      run("sh", ["-c", `"$@" ${redirection} "$0"`, file, process.execPath, COMMAND, ...words]);
    const saved = await redirected(">", "backup", "-", "--endpoints", cluster.http("n2"));
    const [, height] = /ethereum up to block (\d+)/.exec(saved.stderr) ?? assert.fail(saved.stderr);
    await cluster.killAll();
    for (const name of cluster.names) fs.rmSync(cluster.dataDir(name), { recursive: true });
    const restored = await redirected("<", "restore", "-", "--name", "n1", "--data-dir", cluster.dataDir("n1"));
    assert.match(
      restored.stdout,
      /needs --chain proof-of-authority .*--empty-block-period 1\..*chain resume/,
      restored.stderr,
    );
    assert.doesNotMatch(restored.stdout, /old cluster|quorate serve/);

    await cluster.start(...cluster.names);
    for (const name of cluster.names) {
      assert.equal((await quorate("chain", "resume", "--endpoints", cluster.http(name))).status, 0);
    }
    assert.equal(await blockAt(cluster, "n3", 2), second);
    await blockAt(cluster, "n3", Number(height) + 4);
  });
});

test("under proof of authority, founders begin after quorate init, and all of them sign", async () => {
  const prepare = (cluster: Cluster): void => {
    // Setting the chain up declares it new for all nodes at once. Replace that by what each operator would do.
    chainBy("proof-of-authority").flagsOf!("n1", cluster);
    for (const name of cluster.names) cluster.init(name);
  };
  await withCluster(chainBy("proof-of-authority", { flags, prepare }), async (cluster) => {
    await blockAt(cluster, "n1", 3);
    await cluster.kill("n1");
    await blockAt(cluster, "n2", 8);
  });
});

test("under proof of work, a miner that has lost its disk waits for the chain, and then mines on it", async () => {
  await withCluster(chainBy("proof-of-work", { names: ["n1", "n2"] }), async (cluster) => {
    const hashAt = async (name: NodeName) => /"hash":"(\w+)"/.exec(await blockAt(cluster, name, 1))![1];
    await blockAt(cluster, "n1", 4);
    await cluster.killAll();
    fs.rmSync(cluster.dataDir("n2"), { recursive: true });
    const miner = cluster.launch("n2");
    const reportOf = async (page: string) => (await fetch(`http://${cluster.http("n2")}/${page}`)).text();
    await miner.until("it says that it waits", async () => /this miner has no block/.test(await reportOf("health")));
    await cluster.start("n1");
    await miner.until("it mines", async () => /"hashesPerSecond"/.test(await reportOf("status")));
    assert.equal(await hashAt("n2"), await hashAt("n1"));
  });
});

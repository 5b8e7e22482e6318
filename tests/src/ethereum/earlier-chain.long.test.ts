/**
 * Checks that this build continues a chain from the data directory and from the backup that an earlier build has
 * written.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import { type Cluster, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { storedFolder } from "@quorate/testkit/stored-files";
import { until } from "@quorate/testkit/wait";
import { toHex } from "viem";

import { keyOf, send } from "./client-sessions.ts";
import { ObservedChain } from "./observed-chain.ts";

/** The code of a transaction that emits a log with the topics 1 and 2. */
const LOG = "0x600260015f5fa2";
const DEADLINE_MS = 120_000;

/** Waits until a node's index has exactly this many of those logs. */
async function finds(cluster: Cluster, name: NodeName, count: number): Promise<void> {
  const params: [object] = [{ fromBlock: "0x0", topics: [null, toHex(2, { size: 32 })] }];
  const search = () => new ObservedChain(cluster).client(name).request({ method: "eth_getLogs", params });
  await until(`${name} finds ${count} logs`, async () => (await search()).length === count, DEADLINE_MS);
}

function emit(cluster: Cluster): Promise<unknown> {
  return send({ urls: [new ObservedChain(cluster).url("n1")], key: keyOf(0) }, { to: null, data: LOG, gas: 100_000n });
}

async function succeeds(...words: readonly string[]): Promise<void> {
  const { status, stderr } = await quorate(...words);
  assert.equal(status, 0, stderr);
}

for (const kind of ["bft", "proof-of-stake", "proof-of-authority", "proof-of-work"]) {
  test(`a ${kind} chain continues from an earlier build's directory, and its backup can be restored`, async (t) => {
    const options = chainBy(kind, { names: ["n1"], flags: ["--checkpoint-bytes", "65536"] });
    const folder = await storedFolder(t, `earlier-chain-by-${kind}`, (written) =>
      withCluster(options, async (cluster) => {
        await emit(cluster);
        await finds(cluster, "n1", 1);
        await succeeds("backup", path.join(written, "backup"), "--endpoints", cluster.http("n1"));
        await cluster.process("n1").terminate();
        // Leave out the file LOG. It holds no data, only LevelDB's diagnostic messages, which differ in each run.
        const filter = (file: string) => path.basename(file) !== "LOG";
        fs.cpSync(cluster.dataDir("n1"), path.join(written, "n1"), { recursive: true, filter });
      }),
    );
    const prepare = (cluster: Cluster) =>
      fs.cpSync(path.join(folder, "n1"), cluster.dataDir("n1"), { recursive: true });
    await withCluster({ ...options, prepare }, async (cluster) => {
      await emit(cluster);
      await finds(cluster, "n1", 2);

      await cluster.kill("n1");
      fs.rmSync(cluster.dataDir("n1"), { recursive: true });
      await succeeds("restore", path.join(folder, "backup"), "--name", "n1", "--data-dir", cluster.dataDir("n1"));
      cluster.launch("n1");
      await finds(cluster, "n1", 1);
    });
  });
}

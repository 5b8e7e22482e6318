/** A release stores a chain under each consensus, and the current build continues its directory and its backup. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { describe } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import type { Cluster, ClusterOptions } from "@quorate/testkit/cluster";
import type { Flags } from "@quorate/testkit/programs";
import { CURRENT, type Release, testOnReleases } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";
import type * as Level from "classic-level";

import { withChain } from "./chains-cluster.ts";
import { goesOn, nodeIn, resume, rpc, standing, succeeds, vote, write } from "./chains-content.ts";

/** A chain with one validator. It has no `--peers`, in which the first release sometimes refused keys. */
function soleValidator(kind: string, release: Release): ClusterOptions {
  const options = chainBy(kind, { names: ["n1"], program: release.command });
  const flagsOf: ClusterOptions["flagsOf"] = (name, cluster) => {
    const flags = options.flagsOf!(name, cluster);
    return flags.toSpliced(flags.indexOf("--peers"), 2);
  };
  return { ...options, flagsOf };
}

/** Restores a backup, follows the command's advice, and returns the flags with which the node must start. */
async function restore(cluster: Cluster, backup: string): Promise<Flags> {
  const dataDir = path.join(cluster.directory, "restored");
  const advice = await succeeds(CURRENT, "restore", backup, "--name", "n1", "--data-dir", dataDir);
  const restart = /\{ "block".*?\}/.exec(advice)?.[0];
  if (restart === undefined) return { "--data-dir": dataDir };
  const genesisFile = path.join(cluster.directory, "genesis.json");
  fs.writeFileSync(genesisFile, `{ "config": { "transitions": { "qbft": [${restart}] } } }`);
  return { "--data-dir": dataDir, "--genesis-file": genesisFile };
}

/** Returns all entries of a stopped node's store, after it has applied the `changes`. */
async function entriesOf(cluster: Cluster, changes: Readonly<Record<string, string>> = {}): Promise<unknown> {
  const { ClassicLevel } = CURRENT.load<typeof Level>("classic-level");
  const store = new ClassicLevel(path.join(cluster.dataDir("n1"), "ethereum"), { valueEncoding: "hex" });
  for (const [key, value] of Object.entries(changes)) await store.put(key, Buffer.from(value).toHex());
  return store
    .iterator()
    .all()
    .finally(() => store.close());
}

async function refusal(cluster: Cluster, flags: Flags = {}): Promise<string> {
  const node = cluster.launch("n1", flags);
  assert.notEqual(await node.ended(), 0);
  return node.errorLines.join("\n");
}

// The tests mostly wait for blocks, so several run at once.
void describe("a chain with one node", { concurrency: 4 }, () => {
  for (const kind of ["proof-of-work", "bft", "proof-of-stake", "proof-of-authority"]) {
    testOnReleases(`a ${kind} chain goes on from its directory and from its backup`, (release) =>
      withChain(soleValidator(kind, release), async (cluster) => {
        const node = nodeIn(cluster, "n1");
        // Only an account without a stake can be admitted without stopping this chain.
        const hasVote = kind === "proof-of-stake";
        if (hasVote) await vote(node);
        const content = await write(node);
        if (hasVote) await until("the vote counts", async () => (await standing(node)) === "admitted");
        const backup = path.join(cluster.directory, "backup");
        await succeeds(release, "backup", backup, "--endpoints", node.http);
        await cluster.kill("n1");

        cluster.program = CURRENT.command;
        await cluster.start("n1");
        await goesOn(node, content);
        const page = await fetch(`http://${node.ethereum}`, { headers: { origin: "https://app.example" } });
        assert.equal(page.status, 200, "the web pages that used this chain still may");
        if (hasVote) assert.equal(await standing(node), "admitted");
        await cluster.kill("n1");

        cluster.launch("n1", await restore(cluster, backup));
        await resume(node);
        await cluster.serving("n1");
        await goesOn(node, content);
        if (hasVote) assert.equal(await standing(node), "admitted");
      }),
    );
  }

  testOnReleases("a node refuses another chain and a later version, and leaves the store as it is", (release) =>
    withChain(soleValidator("bft", release), async (cluster) => {
      await write(nodeIn(cluster, "n1"));
      await cluster.kill("n1");
      cluster.program = CURRENT.command;
      const stored = await entriesOf(cluster);
      assert.match(await refusal(cluster, { "--chain-id": "5" }), /other settings: .* keep this directory/);
      assert.match(await refusal(cluster, { "--chain": "dev" }), /has an Ethereum chain, which this node would not/);
      assert.deepEqual(await entriesOf(cluster), stored);
      const later = await entriesOf(cluster, { mversion: "1000" });
      assert.match(await refusal(cluster), /has version 1000, .* use a later release/);
      assert.deepEqual(await entriesOf(cluster), later);
    }),
  );

  testOnReleases("a development chain loads the state that anvil_dumpState has saved", (release) =>
    withChain(
      { names: ["n1"], services: "ethereum", flags: ["--chain", "dev"], program: release.command },
      async (cluster) => {
        const node = nodeIn(cluster, "n1");
        const content = await write(node);
        const dump = await rpc(node, "anvil_dumpState");
        await cluster.kill("n1");
        cluster.program = CURRENT.command;
        await cluster.start("n1");
        await rpc(node, "anvil_loadState", dump);
        await goesOn(node, content);
      },
    ),
  );
});

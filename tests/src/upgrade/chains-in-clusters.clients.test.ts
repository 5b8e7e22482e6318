/** Continues the chains of `quorate up`, and those that the first release ran on the members of a cluster. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { describe, test, type TestContext } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { type Flags, Program } from "@quorate/testkit/programs";
import { CURRENT, FIRST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";
import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";

import { ChainCluster, withChain } from "./chains-cluster.ts";
import {
  CHAIN_DEADLINE_MS,
  type ChainNode,
  goesOn,
  nodeIn,
  readsBack,
  readUpTo,
  resume,
  standing,
  succeeds,
  vote,
  write,
} from "./chains-content.ts";
import { assertSignedOnce, killWhileSigning } from "./chains-signing.fixture.ts";

const NAMES = ["n1", "n2"] as const;

interface Up {
  readonly program: Program;
  readonly nodes: readonly ChainNode[];
}

async function startUp(t: TestContext, release: Release, words: readonly string[]): Promise<Up> {
  const program = new Program(process.execPath, [release.command, ...words, "--json"]);
  atEnd(t, () => program.terminate());
  const [ready] = await program.prints(/^\{"event":"ready".*\n/m, CHAIN_DEADLINE_MS);
  return { program, nodes: (JSON.parse(ready) as Pick<Up, "nodes">).nodes };
}

/** Lists a folder's files with their sizes and times. */
function filesIn(folder: string): readonly string[] {
  return fs.readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => {
    const { size, mtimeMs } = fs.statSync(path.join(folder, name));
    return `${name} ${size} ${mtimeMs}`;
  });
}

/** Runs `quorate chain move` for each node, and starts the chain's nodes as its output says. */
async function withMoved(
  dataDirOf: (name: NodeName) => string,
  body: (chain: Cluster) => Promise<void>,
): Promise<void> {
  const options = { names: NAMES, services: "ethereum", flags: ["--chain", "bft"], isIndependent: true };
  await withServers(new ChainCluster(options), async (chain) => {
    for (const name of NAMES) {
      const advice = await succeeds(
        CURRENT,
        "chain",
        "move",
        "--data-dir",
        dataDirOf(name),
        "--to",
        chain.dataDir(name),
      );
      const words = /^ {2}(--services .*)$/m.exec(advice)![1]!.matchAll(/(\S+) (\S+)/g);
      const flags: Flags = Object.fromEntries(words.map(([, flag, value]) => [flag!, value]));
      const peers = NAMES.map((each) => {
        return `${new RegExp(`${each} is (0x\\w+)`).exec(advice)![1]}@${chain.host}:${chain.base(each) + 4}`;
      });
      chain.launch(name, { ...flags, "--peers": peers.join() });
    }
    await body(chain);
  });
}

void describe("a chain on one machine", { concurrency: 3 }, () => {
  void test(`from ${FIRST_RELEASE.name}, a chain leaves the cluster that it shared with etcd, and so does its backup`, () => {
    const options = { names: NAMES, services: "etcd,ethereum", flags: ["--chain", "bft"] };
    return withChain({ ...options, program: FIRST_RELEASE.command }, async (cluster) => {
      const backup = path.join(cluster.directory, "backup");
      await succeeds(FIRST_RELEASE, "kv", "put", "colour", "green", ...cluster.endpointsFor("kv"));
      const content = await write(nodeIn(cluster, "n1"));
      await succeeds(FIRST_RELEASE, "backup", backup, "--endpoints", cluster.http("n1"));
      const signed = await killWhileSigning(cluster);

      cluster.program = CURRENT.command;
      const files = filesIn(cluster.dataDir("n1"));
      for (const flags of [{}, { "--services": "etcd" }]) {
        const node = cluster.launch("n1", flags);
        assert.notEqual(await node.ended(), 0);
        assert.match(node.stderr, /at each run quorate chain move --data-dir/);
      }
      assert.deepEqual(filesIn(cluster.dataDir("n1")), files);

      const hasKey = async (dataDirOf: (name: NodeName) => string): Promise<void> => {
        for (const name of NAMES) cluster.launch(name, { "--services": "etcd", "--data-dir": dataDirOf(name) });
        await cluster.serving(...NAMES);
        assert.match(await succeeds(CURRENT, "kv", "get", "colour", ...cluster.endpointsFor("kv")), /green/);
        await cluster.killAll();
      };
      const original = (name: NodeName): string => cluster.dataDir(name);
      await withMoved(original, async (chain) => {
        await chain.serving(...NAMES);
        await readsBack(nodeIn(chain, "n2"), await goesOn(nodeIn(chain, "n1"), content));
        await chain.killAll();
        await assertSignedOnce(chain.dataDir("n1"), signed);
      });
      await hasKey(original);

      const restored = (name: NodeName): string => `${cluster.dataDir(name)}-restored`;
      const members = NAMES.map((name) => `${name}=${cluster.peer(name)}`).join();
      for (const name of NAMES) {
        const flags = ["--name", name, "--cluster", members, "--data-dir", restored(name)];
        assert.match(await succeeds(CURRENT, "restore", backup, ...flags), /at each run quorate chain move/);
      }
      await withMoved(restored, async (chain) => {
        for (const name of NAMES) await resume(nodeIn(chain, name));
        await chain.serving(...NAMES);
        await goesOn(nodeIn(chain, "n2"), content);
      });
      await hasKey(restored);
    });
  });

  testOnReleases("quorate up continues its chain", async (release, t) => {
    const words = ["up", "--services", "ethereum", "--data-dir", temporaryDirectory(t), "--port-base", "0"];
    const old = await startUp(t, release, words);
    const first = old.nodes[0]!;
    const { deployment } = await write(first);
    for (const node of old.nodes) await vote(node);
    await until("the vote counts", async () => (await standing(first)) === "admitted", CHAIN_DEADLINE_MS);
    // Proof of authority may replace its latest blocks. So compare only what lies before the blocks with the votes.
    const content = await readUpTo(first, deployment);
    await old.program.terminate();

    assert.match((await CURRENT.quorate(...words, "--nodes", "4")).stderr, /has a chain of 3 nodes: use --nodes 3/);
    assert.match((await CURRENT.quorate(...words, "--chain", "bft")).stderr, /created with other settings/);
    if (release === FIRST_RELEASE) {
      const { stderr } = await CURRENT.quorate(...words, "--services", "etcd,ethereum");
      assert.match(stderr, /Run quorate up once with only --services ethereum/);
    }

    const { nodes } = await startUp(t, CURRENT, words);
    for (const node of nodes) {
      await readsBack(node, content);
      assert.equal(await standing(node), "admitted");
    }
    await goesOn(nodes[1]!, content);
  });
});

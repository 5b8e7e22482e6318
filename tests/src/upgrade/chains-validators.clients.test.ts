/**
 * Upgrades the validators of a running chain. Each chain has only two, so that under `bft`, proof of stake and proof of
 * authority it cannot go on unless they understand each other.
 */

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import type { Cluster } from "@quorate/testkit/cluster";
import { CURRENT, FIRST_RELEASE, LAST_RELEASE, type Release } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";

import { withChain } from "./chains-cluster.ts";
import { CHAIN_DEADLINE_MS, goesOn, nodeIn, readsBack, rpc, standing, vote, write } from "./chains-content.ts";
import { assertSignedOnce, killWhileSigning } from "./chains-signing.fixture.ts";

function withValidators(kind: string, release: Release, body: (cluster: Cluster) => Promise<void>): Promise<void> {
  return withChain(chainBy(kind, { names: ["n1", "n2"], program: release.command }), body);
}

void describe("a chain with two validators", { concurrency: 3 }, () => {
  void test(`from ${FIRST_RELEASE.name}, validators upgrade together, and one that goes ahead says so`, () =>
    withValidators("bft", FIRST_RELEASE, async (cluster) => {
      const [first, second] = [nodeIn(cluster, "n1"), nodeIn(cluster, "n2")];
      await vote(first);
      const content = await write(first);
      await until("the vote is in a block", async () => (await standing(first)) === "proposed");
      const signed = await killWhileSigning(cluster);

      cluster.launch("n2");
      cluster.program = CURRENT.command;
      const ahead = cluster.launch("n1");
      const cause = /cannot connect to the peer .* earlier protocol .* upgrade all nodes of the chain together/;
      await ahead.until("n1 names the cause", () => cause.test(ahead.stderr), CHAIN_DEADLINE_MS);

      await cluster.kill("n2");
      await cluster.start("n2");
      await cluster.serving("n1");
      await readsBack(first, await goesOn(second, content));
      assert.equal(await standing(second), "proposed");
      await cluster.killAll();
      await assertSignedOnce(cluster.dataDir("n1"), signed);
    }));

  void test(`from ${LAST_RELEASE.name}, bft validators upgrade one by one`, () =>
    withValidators("bft", LAST_RELEASE, async (cluster) => {
      const [first, second] = [nodeIn(cluster, "n1"), nodeIn(cluster, "n2")];
      await vote(first);
      const content = await write(first);
      await until("the vote is in a block", async () => (await standing(first)) === "proposed");
      const signed = await killWhileSigning(cluster);

      cluster.launch("n2");
      cluster.program = CURRENT.command;
      await cluster.start("n1");
      await cluster.serving("n2");
      const mixed = await goesOn(first, content);
      await readsBack(second, mixed);

      await cluster.kill("n2");
      await cluster.start("n2");
      await readsBack(first, await goesOn(second, mixed));
      assert.equal(await standing(second), "proposed");
      await cluster.killAll();
      await assertSignedOnce(cluster.dataDir("n1"), signed);
    }));

  for (const kind of ["proof-of-stake", "proof-of-authority"]) {
    void test(`from ${LAST_RELEASE.name}, a ${kind} validator works beside a current one`, () =>
      withValidators(kind, LAST_RELEASE, async (cluster) => {
        const [first, second] = [nodeIn(cluster, "n1"), nodeIn(cluster, "n2")];
        await cluster.kill("n1");
        cluster.program = CURRENT.command;
        await cluster.start("n1");
        const { height } = await write(first);
        const isFollowed = async () => Number(await rpc(second, "eth_blockNumber")) > height + 1;
        await until("both have made further blocks", isFollowed, CHAIN_DEADLINE_MS);
        await readsBack(first, await write(second));
      }));
  }
});

/** viem, ethers and Hardhat on a chain with four validators, of which each is killed once. */

import { test } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import { withCluster } from "@quorate/testkit/cluster";
import { ethersSession, keyOf, pay, viemSession } from "./client-sessions.ts";
import { HardhatProject } from "./hardhat-project.ts";
import { ObservedChain } from "./observed-chain.ts";

/** There are four validators so that one may fail: proof of stake needs more than two thirds of them. */
const NAMES = ["n1", "n2", "n3", "n4"] as const;

/**
 * Registers the client test for one kind of chain.
 *
 * @param confirmations - How many blocks the clients wait for. After that many, this kind of chain is unlikely to undo
 *   a transaction.
 */
export function testChain(kind: string, confirmations: number): void {
  void test(`clients use a ${kind} chain while each validator is killed`, async (t) => {
    const project = new HardhatProject(t);
    const token = await project.compileToken();
    // The test counts blocks while a node is down, so the chain must grow without transactions too.
    const flags = kind === "proof-of-work" ? [] : ["--empty-block-period", "1"];
    await withCluster(chainBy(kind, { names: NAMES, flags }), async (cluster) => {
      const chain = new ObservedChain(cluster);
      const url = chain.url("n1");
      const place = { urls: [url], confirmations };
      await Promise.all([
        viemSession({ ...place, key: keyOf(0) }, token),
        ethersSession({ ...place, key: keyOf(1) }, token),
        project.test(url, `QUORATE_KEYS=${keyOf(2)},${keyOf(3)}`, `QUORATE_CONFIRMATIONS=${confirmations}`),
        chain.killEach("n2", "n3", "n4"),
      ]);
      // The client continues with another node.
      const urls = [url, chain.url("n2")];
      await chain.kill("n1", () => pay({ urls, key: keyOf(0), confirmations }));
      await chain.agrees();
    });
  });
}
